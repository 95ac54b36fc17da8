package distkit

import (
	"flag"
	"testing"
)

func TestDebugDisablesOptimizations(t *testing.T) {
	for arg, want := range map[string]string{"-v": "all=-N -l", "-gcflags=-N": "-N"} {
		line, err := parseTestLine([]string{arg}, new(flag.FlagSet))
		if err != nil {
			t.Fatal(err)
		}
		r := &testRun{line: line, tmp: t.TempDir()}
		if err := r.prepareDebugging(); err != nil {
			t.Fatal(err)
		}
		if got := line.value("gcflags"); got != want {
			t.Errorf("with %s, -gcflags is %q, want %q", arg, got, want)
		}
	}
}
