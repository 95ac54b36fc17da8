package oplog

import (
	"fmt"
	"strconv"
	"strings"
)

// Show formats a value for display: 7, nil or "text".
func (l *Log) Show(v Value) string {
	switch {
	case v == Nil:
		return "nil"
	case v <= Nil+maxSymbols:
		return fmt.Sprintf("%.40q", l.Symbols.Text(v))
	}
	return strconv.FormatInt(int64(v), 10)
}

// shownElements is how many of a list's last elements Describe shows.
const shownElements = 6

// Show formats a request or a result of the test's own type for Op.Text: with %+v, cut to 500 characters.
func Show(v any) string { return fmt.Sprintf("%.500s", fmt.Sprintf("%+v", v)) }

// Describe returns what an operation has done, in one line: "append(3, 7) read(4) = [1 2]".
func (l *Log) Describe(o *Op) string {
	if o.Text != "" {
		return o.Text
	}
	words := make([]string, len(o.Steps))
	for i, s := range o.Steps {
		var args []string
		if s.Key != Nil {
			args = append(args, l.Show(s.Key))
		}
		name, result := s.Func.String(), ""
		switch s.Func {
		case Read, Dequeue, Receive:
			result = l.Show(s.Value)
		case ReadList:
			var elements []string
			if len(s.List) > shownElements {
				elements = append(elements, fmt.Sprintf("…%d more", len(s.List)-shownElements))
			}
			for _, v := range s.List[max(0, len(s.List)-shownElements):] {
				elements = append(elements, l.Show(v))
			}
			name, result = "read", "["+strings.Join(elements, " ")+"]"
			if l.Workload == "queue" {
				name = "drain"
			}
		case CAS, CASMiss:
			name, args, result = "cas", append(args, l.Show(s.Old), l.Show(s.Value)), strconv.FormatBool(s.Func == CAS)
		case Trim:
			args = append(args, fmt.Sprint("through ", s.Position))
		case Watch:
			args = append(args, fmt.Sprint("after ", s.Position))
		case Mark:
			args = append(args, fmt.Sprint("position ", s.Position))
		case Publish, Delete, Deliver:
			if s.Value != Nil {
				args = append(args, l.Show(s.Value))
			} else if s.Func == Deliver {
				args = append(args, "deleted")
			}
			if s.Position != 0 {
				result = fmt.Sprint("position ", s.Position)
			}
		case Acquire, AcquireMiss, Renew, RenewMiss:
			var missed bool
			name, missed = strings.CutSuffix(name, "-miss")
			args, result = append(args, "owner "+l.Show(s.Value)), strconv.FormatBool(!missed)
			if s.Position != 0 {
				result = fmt.Sprint("token ", s.Position)
			}
		case Release, Abandon:
			args = append(args, "owner "+l.Show(s.Value))
		default:
			args = append(args, l.Show(s.Value))
		}
		if words[i] = name + "(" + strings.Join(args, ", ") + ")"; result != "" && o.Outcome == OK {
			words[i] += " = " + result
		}
	}
	return strings.Join(words, " ")
}
