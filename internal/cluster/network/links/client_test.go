package links

import "testing"

func TestClaim(t *testing.T) {
	open, closed := func() bool { return true }, func() bool { return false }
	all := dials{
		1: {protocol: tcp, open: open},
		2: {protocol: tcp, open: closed, arrived: true},
		3: {protocol: udp, open: closed},
	}
	for i, step := range []struct {
		p         protocol
		ok, doubt bool
	}{{tcp, false, false}, {udp, true, false}, {udp, false, true}, {tcp, false, false}} {
		if ok, doubt := all.claim(step.p); ok != step.ok || doubt != step.doubt {
			t.Errorf("step %d: claimed %v, doubt %v; want %+v", i, ok, doubt, step)
		}
	}
}
