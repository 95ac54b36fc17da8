package observe

import (
	"errors"
	"testing"
	"time"
)

type named struct{ secret *named }

type position struct{ Term, Index int }

func (*named) Name() string { return "node-2" }

func TestDescribe(t *testing.T) {
	type cycle struct{ Next *cycle }
	loop := new(cycle)
	loop.Next = loop
	for _, c := range []struct {
		state any
		want  string
	}{
		{nil, "nil"},
		{7, "7"},
		{"", `""`},
		{"a\nb", `"a\nb"`},
		{map[string]*int{"b": new(2), "a": nil}, "{a=nil b=2}"},
		{[]any{[]byte("k"), []byte{0xff}, errors.New("no")}, `["k" ff no]`},
		{&struct {
			Term   int
			lease  time.Duration
			Leader *named
			Err    error
		}{2, time.Second, &named{secret: new(named)}, nil}, "Term=2\nlease=1s\nLeader=node-2\nErr=nil"},
		{struct {
			position
			Log   position
			Since time.Time
		}{position{1, 2}, position{3, 4}, time.Time{}}, "Term=1\nIndex=2\nLog.Term=3\nLog.Index=4\nSince=0001-01-01 00:00:00 +0000 UTC"},
		{loop, "Next={Next={Next={Next=…}}}"},
	} {
		if got := describe(c.state); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
