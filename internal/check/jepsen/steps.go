package jepsen

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"

	"github.com/distkit/dist/internal/check/oplog"
)

// Workloads lists the workloads whose histories can be read.
var Workloads = []string{"register", "set", "append", "queue"}

// functions lists the valid values of :f for each workload except append, whose transactions may
// have any :f, or none.
var functions = map[string]map[string]oplog.Func{
	"register": {"read": oplog.Read, "write": oplog.Write, "cas": oplog.CAS},
	"set":      {"add": oplog.Add, "read": oplog.ReadList, "final-read": oplog.ReadList, "strong-read": oplog.ReadList},
	"queue":    {"enqueue": oplog.Enqueue, "dequeue": oplog.Dequeue, "drain": oplog.ReadList},
}

func (r *reader) foreign(format string, args ...any) error {
	return fmt.Errorf("%s: the file is damaged, or not a history of the workload %s", fmt.Sprintf(format, args...), r.opts.Workload)
}

// steps sets the steps of o from the :f and :value of its invocation or its successful completion.
func (r *reader) steps(o *oplog.Op, f string, value int32) (err error) {
	if r.opts.Workload == "append" {
		o.Final = false // Elle has no final read: it may be as stale as any other read
		return r.transaction(o, value)
	}
	fn, ok := functions[r.opts.Workload][f]
	if !ok {
		return r.foreign("the function is %.40q", f)
	}
	reads := fn == oplog.Read || fn == oplog.ReadList || fn == oplog.Dequeue
	if o.Steps == nil {
		o.Steps = []oplog.Step{{Func: fn, Key: oplog.Nil}}
	} else if !reads && r.nodes[value].kind == null {
		return nil // the completion does not repeat the arguments
	}
	s := &o.Steps[0]
	o.Final = o.Final || fn == oplog.ReadList && f != "read"

	// With independent keys a value is [key value]. No value of a plain history looks like that.
	key, inner, keyed := r.pair(value)
	if keyed && (fn == oplog.CAS || fn == oplog.ReadList) {
		k := r.nodes[inner].kind
		keyed = k == vector || k == set || k == null && fn == oplog.ReadList
	}
	if keyed {
		invoked := s.Key
		if s.Key, err = r.scalar(key); err != nil {
			return err
		} else if invoked != oplog.Nil && invoked != s.Key {
			return fmt.Errorf("the key is %s, but that of its invocation on line %d is %s", r.l.Show(s.Key), o.Line, r.l.Show(invoked))
		}
		r.keyed, value = true, inner
	} else if s.Key == oplog.Nil && (o.Outcome == oplog.OK || r.nodes[value].kind != null) {
		r.unkeyed = true // but a completion need not repeat the key of its invocation
	}
	if r.keyed && r.unkeyed {
		return r.foreign("some values are [key value] and others are not")
	}

	switch k := r.nodes[value].kind; {
	case fn == oplog.CAS:
		old, next, ok := r.pair(value)
		if !ok || r.nodes[old].kind >= vector || r.nodes[next].kind >= vector {
			return r.foreign("cas has %s instead of [old new]", r.quote(value))
		}
		if s.Old, err = r.scalar(old); err == nil {
			s.Value, err = r.scalar(next)
		}
	case reads && o.Outcome != oplog.OK:
		if fn != oplog.ReadList {
			s.Value = oplog.Nil
		}
	case fn == oplog.ReadList:
		s.List, err = r.list(value)
	case k >= vector && r.opts.Workload == "register":
		return r.foreign("a register has the collection %s", r.quote(value))
	case k == null && fn == oplog.Read:
		// Clients report a register that was never written as nil, whatever the model starts with.
		s.Value = r.l.Initial
		if r.wroteNil {
			s.Value = oplog.Nil
		}
	case k == null && (fn == oplog.Add || fn == oplog.Enqueue), value == r.missing() && fn == oplog.Write:
		return fmt.Errorf("%s has no value", f)
	default:
		s.Value, err = r.scalar(value)
	}
	r.wroteNil = r.wroteNil || !reads && s.Value == oplog.Nil
	return err
}

func (r *reader) transaction(o *oplog.Op, value int32) error {
	if r.nodes[value].kind != vector {
		return r.foreign("the value %s is not a transaction", r.quote(value))
	}
	if n := int(r.nodes[value].size); n <= cap(o.Steps) {
		o.Steps = o.Steps[:0]
	} else {
		o.Steps = make([]oplog.Step, 0, n)
	}
	for step := range r.elements(value) {
		// A read that has no result yet may be just [r key].
		size := r.nodes[step].size
		if r.nodes[step].kind != vector || size != 3 && (size != 2 || o.Outcome == oplog.OK) {
			return r.foreign("the step %s is not [append key value] or [r key list]", r.quote(step))
		}
		key := r.nodes[step+1].next
		arg := r.nodes[key].next
		var s oplog.Step
		var err error
		if s.Key, err = r.scalar(key); err != nil {
			return err
		}
		switch f := r.keyword(step + 1); {
		case string(f) == "append" && size == 3 && r.nodes[arg].kind != null:
			s.Func = oplog.Append
			s.Value, err = r.scalar(arg)
		case string(f) == "r" || string(f) == "read":
			if s.Func = oplog.ReadList; o.Outcome == oplog.OK && r.nodes[arg].kind == set {
				err = r.foreign("the set %s was read instead of a list", r.quote(arg))
			} else if o.Outcome == oplog.OK {
				s.List, err = r.list(arg)
			}
		default:
			err = r.foreign("the step %s is not [append key value] or [r key list]", r.quote(step))
		}
		if err != nil {
			return err
		}
		o.Steps = append(o.Steps, s)
	}
	return nil
}

func (r *reader) pair(i int32) (first, second int32, ok bool) {
	if r.nodes[i].kind != vector || r.nodes[i].size != 2 {
		return 0, 0, false
	}
	return i + 1, r.nodes[i+1].next, true
}

// list returns the elements of a collection. nil has none.
func (r *reader) list(i int32) (list []oplog.Value, err error) {
	if k := r.nodes[i].kind; k != null && k != vector && k != set {
		return nil, r.foreign("%s was read instead of a list", r.quote(i))
	} else if r.nodes[i].size > 0 {
		list = make([]oplog.Value, 0, r.nodes[i].size)
	}
	for e := range r.elements(i) {
		v, err := r.scalar(e)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

var (
	integer = regexp.MustCompile(`^[-+]?\d+(N|\.0+)?$`)
	// A fraction, a float, a symbol or a character.
	otherAtom = regexp.MustCompile(`^([-+]?\d+(/\d+|(\.\d*)?([eE][-+]?\d+)?M?)|[\pL_][\pL\d_./?!*+-]*|\\.+)$`)
)

// scalar returns a key or a value. Values other than integers are identified by their text.
func (r *reader) scalar(i int32) (oplog.Value, error) {
	text := r.bytes(i)
	switch k := r.nodes[i].kind; {
	case k == null:
		return oplog.Nil, nil
	case k >= vector:
		text = r.print(nil, i)
	case len(text) == 0:
		text = []byte(`""`)
	case k == name:
	case len(text) < 19 && isDigits(text):
		n, err := strconv.ParseInt(string(text), 10, 64)
		return oplog.Value(n), err
	case integer.Match(text):
		text, _, _ = bytes.Cut(bytes.Trim(text, "+N"), []byte("."))
	case !otherAtom.Match(text):
		return oplog.Nil, fmt.Errorf("%s is not a number, a string, a keyword or a symbol", r.quote(i))
	}
	return r.l.Symbols.Value(string(text)), nil
}
