package search

import (
	"cmp"
	"os"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// EnvTheme gives all trials of a search one theme. It is for bench/systems, which measures what each theme finds.
const EnvTheme = "DISTKIT_THEME"

// A themeScheduler gives each theme its share of a search's time. One trial can cost a hundred times as much as another, so shares of the
// trials would leave nearly all the time to whichever theme is the slowest on the system under test.
//
// It is weighted fair queueing (Demers, Keshav and Shenker, 1989).
type themeScheduler struct {
	only     *faultplan.Theme // nil unless EnvTheme is set
	space    faultplan.Space  // of the latest trial that has called Faults
	started  int
	running  map[uint64]*faultplan.Theme // by seed
	accounts map[*faultplan.Theme]account
	total    account
}

// An account sums up trials that have ended.
type account struct {
	trials int
	cost   float64
}

func (a account) plus(cost float64) account { return account{a.trials + 1, a.cost + cost} }

func newThemeScheduler() themeScheduler {
	r := themeScheduler{running: make(map[uint64]*faultplan.Theme), accounts: make(map[*faultplan.Theme]account)}
	for _, theme := range faultplan.Themes {
		if theme.Name == os.Getenv(EnvTheme) {
			r.only = theme
		}
	}
	return r
}

// assign returns the seed of the next trial, with a theme. The usual trials of go test keep their seeds, so that they do not
// depend on each other.
func (r *themeScheduler) assign(seed uint64) uint64 {
	r.started++
	theme := r.only
	if theme == nil && r.started > UsualTrials {
		theme = r.due()
	}
	if theme == nil {
		return seed
	}
	seed = theme.Seed(seed)
	r.running[seed] = theme
	return seed
}

// due returns the theme that would be furthest behind its share after one more trial; nil if none is known to fit.
func (r *themeScheduler) due() (due *faultplan.Theme) {
	for _, theme := range faultplan.Themes {
		if theme.Share(r.space) > 0 && (due == nil || r.finish(theme) < r.finish(due)) {
			due = theme
		}
	}
	return due
}

// finish returns the expected cost of a theme's trials with one more, relative to its share.
func (r *themeScheduler) finish(theme *faultplan.Theme) float64 {
	a := r.accounts[theme]
	sample := cmp.Or(a, r.total)
	pending := 1
	for _, running := range r.running {
		if running == theme {
			pending++
		}
	}
	return (a.cost + float64(pending)*sample.cost/float64(sample.trials)) / theme.Share(r.space)
}

// charge records a trial that has ended.
func (r *themeScheduler) charge(seed uint64, result trial.Result) {
	if result.Space.Kinds != nil {
		r.space = result.Space
	}
	theme := cmp.Or(r.running[seed], faultplan.ThemeOf(seed, r.space))
	delete(r.running, seed)
	r.accounts[theme] = r.accounts[theme].plus(cost(result))
	r.total = r.total.plus(cost(result))
}

// cost returns what a trial has cost, in a unit that is the same for all trials of a search. For a simulation that is not its
// time, so that a search repeats exactly. The first real trial's Setup includes the builds, so Setup is left out.
func cost(r trial.Result) float64 {
	const startEffects = 500 // starting a simulation takes about as long as so many effects
	if r.IsSimulated() {
		return float64(startEffects + r.Simulation.Effects)
	}
	return r.Took.Seconds() + 0.1
}
