package check

import (
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/failure/evidence"
)

// A Conclusion is the verdict on the history of a workload, with its evidence.
type Conclusion struct {
	Verdict       Verdict
	Reason        string          // if Unknown: why, and what to do about it
	Vacuous       bool            // for registers: Unknown only because no result depends on a write
	Mistake       bool            // Unknown because the test's own code may be wrong
	Checked       string          // how much: "1204 transactions on 40 keys"
	Excused       int             // messages that unanswered dequeues may have taken, or holds of a lock during a clock fault
	Anomalies     []oplog.Anomaly // if Invalid: one of each kind that the model forbids, the most severe first
	EvidenceItems evidence.List   // what the history has to exercise, beyond what the verdict needs
}
