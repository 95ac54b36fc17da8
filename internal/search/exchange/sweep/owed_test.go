package sweep

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/search/exchange"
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
