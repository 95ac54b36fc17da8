package nemesis

import (
	"strings"
	"testing"
)

func TestIsStatement(t *testing.T) {
	for before, want := range map[string]bool{
		"func Test(t *testing.T) {\n\t": true, "c.Heal() // first,\n": true, "\n_ = ": true, "\nwg.Go(func() { ": true,
		"\nerr := ": false, "\nif ": false, "\nreturn ": false, "\ndone <- ": false, "\nrequire.Error(t, ": false,
		"require.Error(t, // expected\n": false, "errs := []error{\n": false, "err =\n": false,
	} {
		previous, line, _ := strings.Cut(before, "\n")
		if got := isStatement(previous, line); got != want {
			t.Errorf("after %q: %v", before, got)
		}
	}
}

func TestCallOfRun(t *testing.T) {
	for before, want := range map[string]string{"\t": "nemesis.Run(", "import ": "nemesis.Run(", "\tnm ": "nm.Run(", "import . ": "Run("} {
		if got := callOfRun([]string{"package p", before + `"github.com/distkit/dist/nemesis"`}); got != want {
			t.Errorf("after %q: %q, want %q", before, got, want)
		}
	}
}
