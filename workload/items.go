package workload

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/check/oplog"
)

// items are the elements of a Set or the messages of a Queue: a prefix and a number from 1. The
// history has the numbers.
type items struct {
	prefix string
	last   oplog.Value
}

func (it *items) step(f oplog.Func) []oplog.Step {
	it.last++
	return []oplog.Step{{Func: f, Key: oplog.Nil, Value: it.last, Old: oplog.Nil}}
}

func readStep(f oplog.Func) []oplog.Step {
	return []oplog.Step{{Func: f, Key: oplog.Nil, Value: oplog.Nil, Old: oplog.Nil}}
}

func (it *items) text(v oplog.Value) string { return it.prefix + strconv.Itoa(int(v)) }

var anyItem = regexp.MustCompile(`^w[0-9a-f]{8}-[1-9][0-9]*$`)

// parse returns the value of a text that the system has returned, unless it is another workload's item.
func (it *items) parse(text string, symbols *oplog.Symbols) (v oplog.Value, foreign bool) {
	if number, ok := strings.CutPrefix(text, it.prefix); ok {
		if n, err := strconv.Atoi(number); err == nil && n > 0 && strconv.Itoa(n) == number {
			return oplog.Value(n), false
		}
	}
	if anyItem.MatchString(text) {
		return oplog.Nil, true
	}
	if _, err := strconv.Atoi(text); err == nil || text == "" { // it must not pass for an item, or for none
		text = "(" + text + ")"
	}
	return symbols.Value(text), false
}
