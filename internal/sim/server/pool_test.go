package server

import "testing"

func TestIdleServersAreBounded(t *testing.T) {
	for name, test := range map[string]struct {
		memory     []int64 // the oldest first
		most, kept int
	}{
		"few and small":    {[]int64{1, 1}, 4, 2},
		"too many":         {[]int64{1, 1, 1}, 2, 2},
		"too large in all": {[]int64{1, MaxIdleMemory / 2, MaxIdleMemory / 2}, 4, 2},
		"one is too large": {[]int64{MaxIdleMemory + 1}, 4, 0},
	} {
		p := NewPool(test.most)
		for _, memory := range test.memory {
			p.idle = append(p.idle, &process{memory: memory})
		}
		oldest := p.idle[0]
		surplus := p.takeSurplus(test.most)
		if len(p.idle) != test.kept || len(surplus) != len(test.memory)-test.kept || len(surplus) > 0 && surplus[0] != oldest {
			t.Errorf("%s: %d are kept, and %d are not", name, len(p.idle), len(surplus))
		}
	}
}
