package check

import "github.com/distkit/dist/internal/check/oplog"

// A Conclusion is the verdict on the history of a workload, with its evidence.
type Conclusion struct {
	Verdict   Verdict
	Reason    string          // if Unknown: why, and what to do about it
	Vacuous   bool            // of registers: Unknown only because no answer says anything about a write
	Mistake   bool            // Unknown because the test's own code is in doubt
	Checked   string          // how much: "1204 transactions on 40 keys"
	Excused   int             // messages that dequeues without an answer may have taken, or holds of a lock under a clock fault
	Anomalies []oplog.Anomaly // if Invalid: one of each kind that the model forbids, the gravest first
}
