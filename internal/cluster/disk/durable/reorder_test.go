package durable

import (
	"slices"
	"testing"
)

func TestReorderOftenKeepsOnlyNames(t *testing.T) {
	extreme := 0
	for seed := range uint64(1000) {
		if o := NewReordering(seed, 0, []Tick{2, 3, 4}, nil); o.Cut == journalEnd && slices.Equal(o.shares, []share{keepsNone}) {
			extreme++
		}
	}
	if extreme < 300 || extreme > 370 {
		t.Errorf("%d of 1000 seeds keep all names and no data, want a third", extreme)
	}
}
