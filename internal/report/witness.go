package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// Limits for one witness. A note below the drawing says how much was left out.
const (
	maxWitnessOps    = 50
	maxWitnessFaults = 10
)

// A witness is the drawing of an anomaly: a row for each fault, operation and arrow. Positions are
// percentages of the width, so that the drawing fits any window and its text keeps its size.
type witness struct {
	Name, Summary       string
	Count               int
	From, To            string // the times at both ends
	Before              string // the last fault that had ended by From, because recovery is a likely cause
	Faults              []witnessFault
	Ops                 []witnessOp
	Cycle               bool // the last arrow leads back to the first operation
	MoreOps, MoreFaults int

	evidence []witnessOp // for the diagram of messages: see oplog.Log.Evidence
}

// A bar is a span of time in a witness.
type bar struct{ Left, Width, Middle, Right float64 }

type witnessFault struct {
	bar
	Text string
}

type witnessOp struct {
	bar
	client           int
	node             string
	call, end        time.Duration
	Label, Who, When string
	Text, Error      string
	Outcome          string
	Why              string  // why it precedes the next operation; "" for no arrow
	Next             float64 // the middle of the next operation
	Lease            *bar    // the lease that the operation began or renewed, clipped to the drawing
	Closes           bool    // its arrow closes the cycle
}

func witnessOf(log *oplog.Log, a oplog.Anomaly) witness {
	w := witness{Name: oneLine(a.Name), Summary: oneLine(a.Summary), Count: a.Count}
	shown := a.Ops[:min(len(a.Ops), maxWitnessOps)]
	if len(shown) == 0 {
		return w
	}
	w.MoreOps = len(a.Ops) - len(shown)
	w.Cycle = w.MoreOps == 0 && len(a.Why) >= len(shown) && a.Why[len(shown)-1] != ""

	var scale timeScale
	for _, i := range shown {
		scale = append(scale, log.Ops[i].Call, endOf(&log.Ops[i]))
	}
	from, to := slices.Min(scale), slices.Max(scale)
	w.From, w.To = seconds(from), seconds(to)
	var faults []oplog.Fault
	last := time.Duration(math.MinInt64)
	for _, f := range log.Faults {
		switch {
		case f.From > to:
		case f.To < from:
			if f.To >= last {
				last, w.Before = f.To, fmt.Sprintf("ended %s earlier: %s", brief(from-f.To), oneLine(f.Text))
			}
		case len(faults) == maxWitnessFaults:
			w.MoreFaults++
		default:
			f.From, f.To = max(f.From, from), min(f.To, to)
			faults, scale = append(faults, f), append(scale, f.From, f.To)
		}
	}
	slices.Sort(scale)
	scale = slices.Compact(scale)

	for _, f := range faults {
		w.Faults = append(w.Faults, witnessFault{scale.bar(f.From, f.To), oneLine(f.Text)})
	}
	for k, i := range shown {
		o := &log.Ops[i]
		op := witnessOpOf(log, o, fmt.Sprint(k+1))
		op.bar, op.Closes = scale.bar(o.Call, endOf(o)), w.Cycle && k == len(shown)-1
		if end := o.Call + log.TTL; startsLease(o) && end > o.Return {
			op.Lease, op.When = new(scale.bar(o.Return, min(end, to))), op.When+" · its TTL ends at "+seconds(end)
		}
		if k < len(a.Why) && a.Why[k] != "" && (k < len(shown)-1 || op.Closes) {
			op.Why = fmt.Sprintf("%d before %d: %s", k+1, (k+1)%len(shown)+1, oneLine(a.Why[k]))
		}
		if k > 0 {
			w.Ops[k-1].Next = op.Middle
		}
		w.Ops = append(w.Ops, op)
	}
	ops, names := log.Evidence(oplog.Anomaly{Ops: shown})
	for k, i := range ops {
		w.evidence = append(w.evidence, witnessOpOf(log, &log.Ops[i], names[k]))
	}
	return w
}

// witnessOpOf returns an operation without its place in the drawing.
func witnessOpOf(log *oplog.Log, o *oplog.Op, name string) witnessOp {
	op := witnessOp{
		Label: name + ".", Who: fmt.Sprint("client ", o.Client), client: o.Client, node: o.Node, call: o.Call, end: endOf(o),
		When: seconds(o.Call) + " + " + brief(endOf(o)-o.Call), Text: oneLine(log.Describe(o)), Outcome: o.Outcome.String(), Error: oneLine(o.Error),
	}
	if o.Node != "" {
		op.Who += " on " + oneLine(o.Node)
	}
	if o.Final {
		op.Who += ", final read"
	}
	return op
}

func startsLease(o *oplog.Op) bool {
	return o.Outcome == oplog.OK && slices.ContainsFunc(o.Steps, func(s oplog.Step) bool { return s.Func == oplog.Acquire || s.Func == oplog.Renew })
}

// endOf is when the client stopped waiting, or the call if the history does not say.
func endOf(o *oplog.Op) time.Duration { return max(o.Call, o.Return) }

func seconds(d time.Duration) string { return fmt.Sprintf("%.6f s", d.Seconds()) }

// A timeScale is the distinct instants of a witness, in order. Half of the width is divided by time
// and half evenly among them: a proof may rest on a gap of microseconds between operations that
// lie seconds from the others, which a linear scale would hide.
type timeScale []time.Duration

func (s timeScale) position(t time.Duration) float64 {
	const left, width = 2, 90 // the arrow that closes a cycle runs on the right
	if len(s) == 1 {
		return left + width/2
	}
	rank, _ := slices.BinarySearch(s, t)
	linear := (t.Seconds() - s[0].Seconds()) / max(s[len(s)-1].Seconds()-s[0].Seconds(), 1e-9)
	return left + width*(linear+float64(rank)/float64(len(s)-1))/2
}

func (s timeScale) bar(from, to time.Duration) bar {
	const least = 0.4 // for an instant
	left := s.position(from)
	right := max(s.position(to), left+least)
	round := func(x float64) float64 { return math.Round(x*100) / 100 }
	return bar{round(left), round(right - left), round((left + right) / 2), round(right)}
}
