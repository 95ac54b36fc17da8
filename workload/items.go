package workload

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/check/oplog"
)

// items generates the elements of a Set or the messages of a Queue. Each item is a prefix followed by a number,
// starting at 1. The history records only the numbers.
type items struct {
	prefix string
	sizes  sizes
	last   oplog.Value
}

func (it *items) step(f oplog.Func) []oplog.Step {
	it.last++
	return []oplog.Step{{Func: f, Key: oplog.Nil, Value: it.last, Old: oplog.Nil}}
}

func readStep(f oplog.Func) []oplog.Step {
	return []oplog.Step{{Func: f, Key: oplog.Nil, Value: oplog.Nil, Old: oplog.Nil}}
}

func (it *items) text(v oplog.Value) string { return it.sizes.pad(v, it.prefix+strconv.Itoa(int(v))) }

var anyItem = regexp.MustCompile(`^w[0-9a-f]{8}-[1-9][0-9]*$`)

// unpad checks and removes the padding of a string that the system returned. That takes too long for a clients.Result, which
// holds up all other clients.
func (it *items) unpad(text string) string { return it.sizes.unpad(it.prefix, text) }

// parse converts a result of unpad to a value. foreign is true if the string is another workload's item.
func (it *items) parse(text string, symbols *oplog.Symbols) (v oplog.Value, foreign bool) {
	if number, ok := strings.CutPrefix(text, it.prefix); ok {
		if n, err := strconv.Atoi(number); err == nil && n > 0 && strconv.Itoa(n) == number {
			return oplog.Value(n), false
		}
	}
	if anyItem.MatchString(text) {
		return oplog.Nil, true
	}
	if _, err := strconv.Atoi(text); err == nil || text == "" { // the text must not be mistaken for an item's number, or for no item
		text = "(" + text + ")"
	}
	return symbols.Value(text), false
}
