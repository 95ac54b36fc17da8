package sweep

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/sweep/exchange"
)

func TestDoubtsOfTheScriptAreGaps(t *testing.T) {
	for blurred, want := range map[bool][]string{false: {"id"}, true: {"encrypted", "id"}} {
		s := &sweep{script: &exchange.Script{Blurred: blurred}}
		var got []string
		for _, item := range s.owed().Unmet() {
			got = append(got, item.Name())
		}
		if !slices.Equal(got, want) {
			t.Errorf("blurred: %v; got the gaps %q, want %q", blurred, got, want)
		}
	}
}

// A node that cannot log its panic looks like one that has given up on a dependency.
func TestFullDiskIsNotChecked(t *testing.T) {
	root := scope.TempRoot
	t.Cleanup(func() { scope.TempRoot = root })
	scope.TempRoot = func() (string, error) { return "", syscall.ENOSPC }
	if err := new(sweep).lackOfEvidence(); err == nil || !strings.Contains(err.Error(), "not checked: the nodes cannot log") {
		t.Errorf("got %v", err)
	}
}
