package search

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

func TestFewLongPointsAreNamed(t *testing.T) {
	for calls, want := range map[int]string{0: "and 2 more", 10: "and 5 more"} {
		passed := make(point.Table)
		for _, file := range strings.Fields("a b c d e f g") {
			passed.Pass(point.Anywhere, fault.KillAt, "write "+file+strings.Repeat(", called by kv.put #1", calls))
		}
		totals := Totals{Points: passed[point.Anywhere]}
		if got := totals.pointsOf(fault.KillAt); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q at its end", got, want)
		}
	}
}
