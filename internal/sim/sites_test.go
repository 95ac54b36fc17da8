package sim

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/fault/preempt"
)

func TestNearestSitesComeFirst(t *testing.T) {
	all := []preempt.Site{
		{Name: "kv.e: a", File: "e.go", Line: 50},
		{Name: "kv.f: a", File: "f.go", Line: 10},
		{Name: "kv.f: b", File: "f.go", Line: 52},
		{Name: "kv.f: c", File: "f.go", Line: 50},
	}
	got := nearestFirst(all, []string{"kv.gone: a", "kv.f: c, called by kv.g"})
	if want := []string{"kv.f: c", "kv.f: b", "kv.f: a", "kv.e: a"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
