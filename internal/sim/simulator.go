package sim

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/server"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// A Test describes what is to be simulated: one call of explore.Run, or some test functions.
type Test struct {
	ID       scope.ID // zero for several test functions
	IsSearch bool
	Launch   Launch
	Date     time.Time    // at which the clock starts
	Servers  *server.Pool // for the specs that may be restored
	Before   job.Before

	Config     *config.Config // that of its nodes; never nil
	Programs   []string       // those that its directives name; others are linked in when a trial asks for them
	IsEmbedded bool           // it has embedded nodes

	Only  bool // it must not run on real processes
	Twice bool // run every trial twice, and give up if the runs differ
	Leaks bool // a goroutine that is stuck for good fails its trial
	Debug bool // keep the debug information, for Simulator.Debug

	DebugAddr   string // on which Delve listens; "" for any port of the loopback
	KeepsOutput bool   // see job.Job

	CoverDir, ProgramCoverDir string // see simulation.Session
}

// A Simulator runs the trials of one Test. It is safe for concurrent use, and costs nothing until its first trial.
type Simulator struct {
	pkg   *Package
	test  Test
	extra []string // programs that its binary has without need
}

// Simulator returns the simulator of some of the package's tests.
func (p *Package) Simulator(t Test) *Simulator { return &Simulator{pkg: p, test: t} }

// NewSearch returns the simulator for a call of explore.Run in this process, with its binary. The error is that of [Simulator.Build].
func (p *Package) NewSearch(ctx context.Context, t Test) (*Simulator, error) {
	t.IsSearch, t.Launch = true, searchLaunch(t.ID)
	if prebuilt.Filling() || prebuilt.InUse() { // pods cannot link a program in later, so they get all if that is possible
		all := slices.DeleteFunc(slices.Collect(maps.Keys(t.Config.Programs)), func(name string) bool { return support.Program(t.Config.Programs[name]) != nil })
		whole := p.Simulator(t)
		whole.extra = all
		if err := whole.Build(ctx); err == nil || infra.IsMarked(err) {
			return whole, err
		}
	}
	s := p.Simulator(t)
	return s, s.Build(ctx)
}
