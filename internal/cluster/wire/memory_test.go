package wire

import "testing"

func TestSpinningBacksOff(t *testing.T) {
	var b backoff
	spins := func(succeed bool) (n int) {
		for range 1000 {
			if !b.skip() {
				n++
				b.record(succeed)
			}
		}
		return n
	}
	if n := spins(false); n < 1000/(maxBackoff+1) || n > 50 {
		t.Errorf("%d of 1000 waits spun although no spin paid; want a few, to notice when it pays again", n)
	}
	if n := spins(true); n < 1000-maxBackoff {
		t.Errorf("only %d of 1000 waits spun after spinning had begun to pay again", n)
	}
}
