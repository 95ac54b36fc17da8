package scope

import (
	"testing"
	"time"
)

func TestFitsTimeout(t *testing.T) {
	const timeout, wait = 10 * time.Minute, 40 * time.Second
	var elapsed time.Duration
	for elapsed < timeout && fitsTimeout(wait, elapsed, timeout) {
		elapsed += wait
	}
	if elapsed != 7*wait {
		t.Errorf("the waits of many tests take %v of %v", elapsed, timeout)
	}
	if !fitsTimeout(time.Second, 8*time.Minute, timeout) {
		t.Error("a late test cannot wait for a second")
	}
}

type hurried struct{ testing.TB }

func (hurried) Deadline() (time.Time, bool) { return time.Now().Add(time.Second), true }

func TestAffordBeforeDeadline(t *testing.T) {
	if Afford(hurried{t}, 600*time.Millisecond) {
		t.Error("a wait may take most of the time that is left")
	}
}
