package load

import (
	"testing"
	"time"
)

func TestParseIdle(t *testing.T) {
	for stat, want := range map[string]time.Duration{
		"cpu  1 2 3 400 50 6 7 0 0 0\ncpu0 1 2 3 200 25 6 7 0 0 0\n": 4500 * time.Millisecond,
		"cpu  0 0 0 0 0 0 0 0 0 0\n":                                 0,
		"":                                                           0,
	} {
		if got, ok := parseIdle(stat); got != want || ok != (want > 0) {
			t.Errorf("parseIdle(%q) = %v, %v; want %v", stat, got, ok, want)
		}
	}
}
