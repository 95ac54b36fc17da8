package check

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// streamOf is logOf for a stream. "pub a1 5" and "got a1 5" have key a, value 1 and position 5; "pub a 5" is a
// delete. "trim", "watch" and "mark" have a position. Deliveries go to the last watch, and watches last for an hour.
func streamOf(model, text string) *oplog.Log {
	l := logOf(model, text)
	l.Liveness = time.Minute
	funcs := map[string]oplog.Func{"pub": oplog.Publish, "got": oplog.Deliver, "trim": oplog.Trim, "watch": oplog.Watch, "mark": oplog.Mark}
	watches := 0
	for i, op := range strings.Split(text, ";") {
		words, o := strings.Fields(op), &l.Ops[i]
		s := oplog.Step{Func: funcs[strings.Trim(words[0], "&?!$")], Key: oplog.Nil, Value: oplog.Nil}
		s.Position, _ = strconv.ParseUint(words[len(words)-1], 10, 64)
		if len(words) == 3 {
			s.Key, s.Value = l.Symbols.Value(words[1][:1]), l.Symbols.Value(words[1][1:])
		}
		switch {
		case s.Func == oplog.Publish && s.Value == oplog.Nil:
			s.Func = oplog.Delete
		case s.Func == oplog.Watch:
			watches, o.Return = watches+1, time.Hour
		}
		o.Client, o.Steps[0] = watches, s
	}
	return l
}

func TestStream(t *testing.T) {
	const (
		three = "pub a1 1; pub b2 2; pub a3 3; "
		end   = "; $pub z9 99; $watch 50; got z9 99"
	)
	for _, c := range [][3]string{
		// Origins and positions.
		{NoGaps, three + "watch 0; got a1 1; got b2 2; mark 2; got a3 3; mark 7" + end, "valid"},
		{NoGaps, "?pub a1 0; ?pub a2 0; pub a3 5; watch 0; got a3 5; got a1 8" + end, "valid"},
		{NoGaps, "watch 0; got a1 1", "1 never-written event [1]"},
		{NoGaps, "pub a1 1; watch 0; got b1 1; got a 2", "2 never-written event [2]"},
		{NoGaps, "watch 0; got a1 1; pub a1 1", "1 never-written event [1 2]"},
		{NoGaps, "!pub a1 0; watch 0; got a1 1", "1 resurrected event [0 2]"},
		{NoGaps, "pub a1 1; pub a2 1", "1 reused position [0 1]"},
		{NoGaps, "?pub a1 0; watch 0; got a1 1; pub a2 1", "1 reused position [2 3]"},
		{NoGaps, "pub a1 0; watch 0; got a1 1; got a1 2", "1 duplicate event [0 2 3]"},
		{NoGaps, "pub a1 2; &pub a2 1" + end, "valid"},
		{NoGaps, "pub a1 2; pub a2 1", "1 position regression [0 1]"},
		// Order.
		{NoGaps, three + "watch 1; mark 1; got b2 2; watch 1; got b2 2" + end, "valid"},
		{NoGaps, three + "watch 1; got a1 1; got b2 2", "1 event before start [3 4]"},
		{NoGaps, three + "watch 0; got a1 1; got b2 2; got a1 1", "1 repeated event [4 5 6]"},
		{NoGaps, three + "watch 0; got b2 2; got a1 1", "1 reordered event [4 5]"},
		{NoGaps, three + "watch 3; mark 2", "1 stale mark [3 4]"},
		{NoGaps, three + "watch 1; got b2 2; mark 1", "1 stale mark [4 5]"},
		{NoGaps, three + "watch 0; mark 1; got a1 1", "1 premature mark [4 5]"},
		// Gaps.
		{NoGaps, three + "watch 0; got a1 1; mark 2", "1 premature mark [1 4 5]"},
		{NoGaps, three + "!watch 0; got a1 1; got a3 3", "1 skipped event [1 4 5]"},
		{NoGaps, "pub a1 1; pub a 2; pub a3 3; trim 1; watch 1; mark 2; got a3 3", "1 skipped delete [1 3 4 6]"},
		{NoGaps, "pub a1 1; pub a 2; pub a3 3; trim 1; watch 1; ?trim 3; got a3 3", "1 skipped delete [1 3 4 6]"},
		{NoGaps, three + "trim 2; watch 0; got a3 3", "1 silent trim [0 3 4 5]"},
		{NoGaps, three + "trim 2; !watch 0" + end, "valid"},
		{SkipsTrimmed, three + "watch 0; ?trim 2; trim 1; got a3 3" + end, "valid"},
		{SkipsTrimmed, three + "trim 1; watch 0; got a3 3", "1 skipped event [1 3 4 5]"},
		{SkipsTrimmed, three + "!trim 2; watch 0; got a3 3", "1 skipped event [0 4 5]"},
		{SkipsTrimmed, three + "watch 0; got a3 3; trim 2", "1 skipped event [0 3 4]"},
		{SkipsSuperseded, three + "watch 0; got b2 2" + end, "valid"},
		{SkipsSuperseded, three + "watch 0; got a3 3", "1 skipped event [1 3 4]"},
		{SkipsSuperseded, "pub a1 1; pub b2 2; ?pub a3 0; watch 0; got b2 2" + end, "valid"},
		{SkipsSuperseded, "pub a1 1; pub b2 2; watch 0; got b2 2; pub a3 3", "1 skipped event [0 2 3]"},
		// The final read.
		{NoGaps, "pub a1 51; watch 0; got a1 51" + end, "1 lost event [0 4 5]"},
		{NoGaps, "pub a1 0" + end, "1 lost event [0 2]"},
		{SkipsSuperseded, "pub a1 0; pub a2 0; watch 0; got a2 2" + end, "valid"},
		{SkipsSuperseded, "pub a1 0; pub a2 0; watch 0; got a1 1" + end, "1 lost event [1 5]"},
		{NoGaps, "pub a1 1; $watch 0; got a1 1" + end, "1 stalled watch [1 2 3]"},
		{NoGaps, "pub a1 1; !$watch 0; got a1 1" + end, "valid"},
		{NoGaps, "pub a1 1; watch 0; got a1 1", "unknown"},
		{NoGaps, "$watch 0; $pub a1 1; got a1 1; !$watch 0", "unknown"},
		// No workload writes these.
		{NoGaps, "pub a1 1; got a1 1" + end, "unknown"},
		{NoGaps, "pub a1 1; pub a1 2" + end, "unknown"},
	} {
		if got := brief(Stream(t.Context(), streamOf(c[0], c[1]))); got != c[2] {
			t.Errorf("%s, %s:\n got %s\nwant %s", c[0], c[1], got, c[2])
		}
	}
}
