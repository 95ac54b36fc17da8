package clock

import (
	"strings"
	"testing"
)

// testdata/clocks has the faults themselves. These causes would need another machine.
func TestWhyRefused(t *testing.T) {
	for want, got := range map[string]string{
		"process 7 traces it":          whyRefused(7, "1", 1000, 1000, 1000),
		"ptrace_scope is 2":            whyRefused(0, "2", 1000, 1000, 1000),
		"runs as user 5":               whyRefused(0, "1", 5, 5, 1000),
		"not dumpable":                 whyRefused(0, "1", 1000, 0, 1000),
		"only descendants":             whyRefused(0, "1", 1000, 1000, 1000),
		"seccomp profile or a securit": whyRefused(0, "", 5, 5, 0),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
