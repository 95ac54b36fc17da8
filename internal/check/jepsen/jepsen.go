// Package jepsen reads the histories that Jepsen (https://jepsen.io) writes, in EDN and JSON.
//
// It has its own parser, because Go's EDN libraries report no line numbers for values and enforce no limits.
package jepsen

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// Options supply the information that a file does not contain.
type Options struct {
	Workload string // one of Workloads
	Initial  string // the initial value of each register; "" means nil
	RealTime bool   // the model needs to know when operations began
}

// Read reads a history, gzipped or not. The order of the file decides what precedes what, and times
// are adjusted to agree with it. A file that is empty, damaged, too large or of another workload is an
// error: an *oplog.LineError, if a line is to blame.
func Read(in io.Reader, opts Options) (*oplog.Log, error) {
	text, err := oplog.Unpack(in)
	if err != nil {
		return nil, err
	}
	r := &reader{
		parser:  parser{in: text, buf: make([]byte, 0, 64<<10), line: 1},
		opts:    opts,
		l:       &oplog.Log{Workload: opts.Workload, Untimed: true},
		now:     -1,
		pending: make(map[int]invocation),
		names:   make(map[string]int),
	}
	r.l.Initial = r.l.Symbols.Value(opts.Initial)
	if err := r.operations(r.event); err != nil {
		return nil, err
	}
	if r.events == 0 {
		return nil, errors.New("the file has no operations")
	}
	for _, call := range r.pending {
		r.l.Ops[call.op].Return = r.now
	}
	r.nemesis.finish(r.l, r.now)
	if opts.Workload == "set" {
		markFinalReads(r.l)
	}
	return r.l, nil
}

// A reader turns invocations and completions into operations.
type reader struct {
	parser
	opts    Options
	l       *oplog.Log
	events  int
	now     time.Duration
	epoch   int64
	pending map[int]invocation // by client
	names   map[string]int     // the client numbers of processes whose names are not numbers
	nemesis nemesis

	completionsOnly bool // the file has no invocations, like the histories that are written by hand for Elle
	wroteNil        bool // some operation has written nil to a register
	keyed, unkeyed  bool // whether values of the form [key value], and values of other forms, have been seen
}

type invocation struct {
	op int
	f  string
}

// The keys of an operation that are read.
const (
	keyType = iota
	keyProcess
	keyF
	keyValue
	keyTime
	keyNode
	keyError
	keyFinal
)

var keys = [...]string{"type", "process", "f", "value", "time", "node", "error", "final?"}

// fields returns the index of the value's node for each of keys. A missing key gets a null node.
func (r *reader) fields() (at [len(keys)]int32, err error) {
	if r.nodes[0].kind != mapping {
		return at, errors.New("an operation must be a map")
	}
	missing := int32(len(r.nodes))
	r.nodes = append(r.nodes, node{kind: null, next: missing + 1})
	for i := range at {
		at[i] = missing
	}
	for key := int32(1); key < missing; key = r.nodes[r.nodes[key].next].next {
		if r.nodes[key].kind != name {
			return at, fmt.Errorf("the key %s of an operation is not a keyword or a string", r.quote(key))
		}
		for i, k := range keys {
			if string(r.bytes(key)) != k {
				continue
			} else if at[i] != missing {
				return at, fmt.Errorf("the operation has :%s twice", k)
			}
			at[i] = r.nodes[key].next
		}
	}
	for _, i := range []int{keyType, keyProcess} {
		if k := r.nodes[at[i]].kind; k != atom && k != name {
			return at, fmt.Errorf("the operation has no :%s", keys[i])
		}
	}
	return at, nil
}

// missing is the node that fields has added for the keys that an operation lacks.
func (r *reader) missing() int32 { return int32(len(r.nodes) - 1) }

// event processes the invocation or completion that has just been parsed.
func (r *reader) event(line int) error {
	at, err := r.fields()
	if err != nil {
		return err
	}
	if r.events++; len(r.l.Ops)+len(r.l.Faults) > oplog.MaxOps {
		return fmt.Errorf("there are more operations than the limit of %d", oplog.MaxOps)
	}
	r.advance(r.bytes(at[keyTime]))
	outcome, invoked := oplog.Indeterminate, false
	switch string(r.keyword(at[keyType])) {
	case "invoke":
		invoked = true
	case "ok":
		outcome = oplog.OK
	case "fail":
		outcome = oplog.Failed
	case "info":
	default:
		return fmt.Errorf("the type is %s: want invoke, ok, fail or info", r.quote(at[keyType]))
	}
	f, process := string(r.keyword(at[keyF])), r.keyword(at[keyProcess])
	if string(process) == "nemesis" {
		r.nemesis.event(r.l, f, r.brief(at[keyValue]), r.now)
		return nil
	}
	client, err := strconv.Atoi(string(process))
	if err != nil {
		if r.names[string(process)] == 0 {
			r.names[string(process)] = -2 - len(r.names)
		}
		client = r.names[string(process)]
	}

	call, waits := r.pending[client]
	switch {
	case invoked && waits:
		return fmt.Errorf("process %s invokes an operation, but the one of line %d has not completed", r.quote(at[keyProcess]), r.l.Ops[call.op].Line)
	case invoked && r.completionsOnly:
		return fmt.Errorf("this is an invocation, but the completion on line %d has no invocation", r.l.Ops[0].Line)
	case waits && f != call.f && f != "" && call.f != "":
		return fmt.Errorf("%.40q completes, but line %d has invoked %.40q", f, r.l.Ops[call.op].Line, call.f)
	case invoked || waits:
	case client < 0 && outcome == oplog.Indeterminate:
		return nil // a note from a process that is not a client
	case r.opts.Workload == "append" && !r.opts.RealTime && (len(r.l.Ops) == 0 || r.completionsOnly):
		r.completionsOnly = true
	default:
		return fmt.Errorf("process %s completes an operation that it has not invoked", r.quote(at[keyProcess]))
	}
	if !waits {
		call = invocation{len(r.l.Ops), f}
		r.l.Ops = append(r.l.Ops, oplog.Op{Client: client, Line: int32(line), Call: r.now})
	}
	o := &r.l.Ops[call.op]
	if invoked {
		r.pending[client] = call
	} else {
		delete(r.pending, client)
		o.Outcome, o.Return, o.Error = outcome, r.now, r.brief(at[keyError])
	}
	o.Node = cmp.Or(o.Node, r.brief(at[keyNode]))
	o.Final = o.Final || string(r.bytes(at[keyFinal])) == "true"

	// Only a successful completion has results. The :value of any other completion may be anything.
	if !waits || outcome == oplog.OK {
		return r.steps(o, call.f, at[keyValue])
	}
	if why := cmp.Or(o.Error, r.brief(at[keyValue])); outcome == oplog.Failed && call.f == "dequeue" && (why == "empty" || why == "exhausted") {
		o.Outcome, o.Error = oplog.OK, ""
	}
	return nil
}

// advance moves r.now forward to the time of an event, by at least a nanosecond.
func (r *reader) advance(text []byte) {
	r.now++
	const year = int64(365 * 24 * time.Hour)
	if t, err := strconv.ParseInt(string(text), 10, 64); err == nil && t > 0 {
		if r.l.Untimed && t > year {
			r.epoch = t // a wall-clock time, not the time since the test began
		}
		if r.l.Untimed = false; t-r.epoch < year {
			r.now = max(r.now, time.Duration(t-r.epoch))
		}
	}
}

// keyword returns a keyword's name, without the colon that a conversion to JSON may have left in.
func (r *reader) keyword(i int32) []byte {
	b := r.bytes(i)
	if len(b) > 0 && b[0] == ':' {
		return b[1:]
	}
	return b
}

// brief returns the beginning of a value as text; "" for nil.
func (r *reader) brief(i int32) string {
	if r.nodes[i].kind == null {
		return ""
	}
	return fmt.Sprintf("%.200s", r.print(nil, i))
}

func (r *reader) quote(i int32) string { return fmt.Sprintf("%.40q", r.print(nil, i)) }

// markFinalReads makes the last successful read of each set final, unless the file names final reads.
func markFinalReads(l *oplog.Log) {
	isRead := func(o oplog.Op) bool { return o.Steps[0].Func == oplog.ReadList }
	if slices.ContainsFunc(l.Ops, func(o oplog.Op) bool { return o.Final && isRead(o) }) {
		return
	}
	last := make(map[oplog.Value]*oplog.Op)
	for i, o := range l.Ops {
		if key := o.Steps[0].Key; isRead(o) && o.Outcome == oplog.OK && (last[key] == nil || o.Return > last[key].Return) {
			last[key] = &l.Ops[i]
		}
	}
	for _, o := range last {
		o.Final = true
	}
}
