package engine

import (
	"slices"
	"testing"
)

func TestPast(t *testing.T) {
	type process struct{ Node }
	first, second := new(process), new(process)
	var l Lives
	l.Begin(first)
	l.Begin(second)
	for range 2 { // unlike Ended, it forgets nothing
		if got := l.Past(); !slices.Equal(got, []Node{first}) {
			t.Errorf("Past() = %v, want the first process", got)
		}
	}
}
