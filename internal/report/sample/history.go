package sample

import (
	"encoding/json"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// History returns n transactions, n >= 3, over ten seconds with a partition, a pause and a kill.
// The first three form a cycle during the partition, and the anomalies are that cycle and a lost
// write.
func History(n int) (*oplog.Log, []oplog.Anomaly) {
	const ms = time.Millisecond
	log := &oplog.Log{Workload: "append", Model: "serializable", Faults: []oplog.Fault{
		{Text: "partition node-1 | node-2, node-3", From: 2000 * ms, To: 4000 * ms},
		{Text: "pause node-2", From: 3010 * ms, To: 5000 * ms},
		{Text: "kill node-3", From: 8000 * ms, To: 8000 * ms},
	}}
	steps := func(read, write oplog.Value, list ...oplog.Value) []oplog.Step {
		return []oplog.Step{{Func: oplog.ReadList, Key: read, List: list}, {Func: oplog.Append, Key: write, Value: 7}}
	}
	log.Ops = append(make([]oplog.Op, 0, n),
		oplog.Op{Client: 4, Node: name(0), Outcome: oplog.OK, Call: 3000 * ms, Return: 3012 * ms, Steps: steps(1, 2, 5, 6)},
		oplog.Op{Client: 2, Node: name(1), Outcome: oplog.Indeterminate, Call: 3004 * ms, Return: 3020 * ms, Steps: steps(3, 1), Error: "timeout"},
		oplog.Op{Client: 0, Node: name(2), Outcome: oplog.OK, Call: 3006 * ms, Return: 3009 * ms, Steps: append(steps(1, 4, 5, 6, 7), steps(2, 5)...)},
	)
	rng := rand.New(rand.NewPCG(1, 7))
	for i := 3; i < n; i++ {
		o := oplog.Op{Client: i % 6, Node: name(i % 3), Outcome: oplog.OK, Call: time.Duration(rng.Int64N(9000)) * ms, Steps: steps(8, 9, 1, 2, 3)}
		o.Call += time.Duration(rng.Int64N(int64(ms)))
		o.Return = o.Call + time.Duration(2e6*math.Exp(rng.NormFloat64()/2))
		switch cut := o.Call > 2000*ms && o.Call < 4000*ms; {
		case cut && i%3 == 0:
			o.Outcome, o.Return, o.Error = oplog.Indeterminate, o.Call+1000*ms, "timeout"
		case o.Call > 8000*ms && i%3 == 2:
			o.Outcome, o.Return, o.Error = oplog.Failed, o.Call+(o.Return-o.Call)/10, "connection refused"
		}
		log.Ops = append(log.Ops, o)
	}
	return log, []oplog.Anomaly{
		{Name: "G2-item", Summary: "a cycle with two anti-dependencies", Count: 12, Ops: []int{0, 1, 2}, Why: []string{
			"it read key 1 without the next one's 7", "the next one read its 7 in key 1", "it read key 2 without the next one's 7",
		}},
		{Name: "lost write", Summary: "an acknowledged append is missing", Count: 1, Ops: []int{0, 2}},
	}
}

// Save writes a history to a file.
func Save(path string, log *oplog.Log, anomalies []oplog.Anomaly) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(oplog.WriteTo(f, log, anomalies), f.Close())
}

// Announce writes the events of a Run whose failed test has saved these history files.
func Announce(w io.Writer, files ...string) error {
	r := &recorder{enc: json.NewEncoder(w), err: Run{}.Write(w)}
	for _, file := range files {
		r.write(line{"t": 40 * ms, "kind": "history", "test": "TestLeaderSurvivesCrash", "what": "append", "outcome": "invalid", "file": file})
	}
	return r.err
}
