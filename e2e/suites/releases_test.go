//go:build linux && (amd64 || arm64)

package suites

import (
	"errors"
	"fmt"
	"go/build"
	"slices"
	"testing"

	"github.com/distkit/dist/internal"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// This file tests what depends on the release of Go.

func TestNewerGo(t *testing.T) {
	if !slices.Contains(build.Default.ReleaseTags, "go1.28") {
		t.Skip("the fixture needs Go 1.28")
	}
	s := newModule(t, "newer")
	s.run(simulateFlake+"-run=Counter", 1, `sold twice`, `sync.Counter`)
	s.run(`"$DISTKIT" simulate -real=false -count=4 -run=UnboundSocket`, 0, `ok`)
	s.run(`"$DISTKIT" simulate -count=4 -run=Profile`, 0, `ok`)
}

func TestUnfitGoIsALimitOfTheSuite(t *testing.T) {
	s := newModule(t, "flake")
	for _, test := range []struct{ text, replacement, want string }{
		{"cover.mode = mode", "cover.mode = (mode)", `has "cover.mode = mode" 0 times`},
		{"func registerCover(", "func simBenchmark() {}; func registerCover(", `does not compile with the edits \(.*\.go:\d+`},
	} {
		env := testenv.ChangedGo(t, "testing/newcover.go", test.text, test.replacement)
		err := sim.BuildSuite(t.Context(), sim.Suite{
			Suite:    simbuild.Suite{Patterns: []string{"./..."}, Simulator: internal.Simulator(), Machine: internal.Machine, Dir: t.TempDir()},
			IsCached: func(*sim.Package) bool { return false },
			OnBuilt:  func(p *sim.Package) { t.Errorf("%s was built", p.Path) },
		}, gobuild.Options{Dir: s.dir, Env: append(s.command("").Env, env...)})
		wrong := e2e.Wrong(fmt.Sprint(err), `^go1\S+ cannot be simulated, because its package testing `+test.want, `GOTOOLCHAIN`, `!\n`)
		if wrong != nil || !errors.Is(err, support.ErrPlatform) || !errors.As(err, new(sim.Unavailable)) {
			t.Errorf("got %v, want an Unavailable that is ErrPlatform; %v", err, wrong)
		}
	}
}
