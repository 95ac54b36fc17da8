package faultplan

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// A Theme is a style of trial. It is part of the trial's seed, so that a seed alone is enough to draw the same steps again.
type Theme struct {
	Name string

	fits  func(Space) bool // reports whether a space has what the theme needs
	share shares
	plain bool // a plain go test has it too; the others run only under DIST_EXPLORE, or if nothing else fits
	lean  bool // see IsLean
	broad bool // its faults may drive nodes into any code: see RareCrash
	draw  func(*drawer)
}

// shares are a theme's part of a search's time, relative to the other themes that fit.
type shares struct {
	usual float64
	// elections is for a single group with a role. The shapes of episodes are made for that, and find more there than elsewhere.
	elections float64
}

// Share returns the theme's part of a search's time, relative to the other themes; 0 if it does not fit.
func (t *Theme) Share(s Space) float64 {
	switch {
	case !t.fits(s):
		return 0
	case !s.Groups && len(s.Roles) > 0:
		return t.share.elections
	}
	return t.share.usual
}

// Themes has all themes. bench/systems measures what each finds.
var Themes = []*Theme{Ordinary, races, Messages, damage, Storm, mixedStorm, defaultRaces, intricate, tour, longLag}

var (
	// Ordinary trials are quick, and find most shallow bugs.
	Ordinary = &Theme{Name: "ordinary", share: shares{15, 35}, plain: true, broad: true, fits: Space.hasHarmless, draw: (*drawer).ordinary}

	// Storm has many overlapping faults on a slow network.
	Storm      = &Theme{Name: "storm", share: shares{22, 12}, fits: Space.hasStorms, lean: true, broad: true, draw: (*drawer).storm}
	mixedStorm = &Theme{Name: "mixed-storm", share: shares{13, 6}, fits: Space.hasStorms, lean: true, broad: true, draw: (*drawer).mixedStorm}

	// Messages aims at single messages.
	Messages = &Theme{Name: "messages", share: shares{45, 5}, fits: Space.HasMessages, lean: true, broad: true, draw: (*drawer).messages}

	intricate = &Theme{Name: "intricate", share: shares{5, 25}, fits: Space.hasHarmless, broad: true, draw: (*drawer).intricate}
	tour      = &Theme{Name: "tour", share: shares{3, 14}, fits: Space.hasCrashPoints, lean: true, draw: (*drawer).tour}
	longLag   = &Theme{Name: "long-lag", share: shares{1, 7}, fits: Space.hasReplicas, draw: (*drawer).longLag}

	// Preemptions have trials of their own: mixed into other episodes, they find only a tenth as much.
	races        = &Theme{Name: "races", share: shares{100, 100}, plain: true, fits: Space.hasOwnSites, draw: (*drawer).races}
	defaultRaces = &Theme{Name: "default-races", share: shares{10, 10}, fits: Space.hasDefaultSites, draw: (*drawer).races}

	// So has damage, since all steps of such a trial have to spare the same majority of each group.
	damage = &Theme{Name: "damage", share: shares{10, 10}, plain: true, fits: Space.hasHarmful, draw: (*drawer).damage}
)

// RacesIn returns the theme that preempts goroutines in a space.
func RacesIn(s Space) *Theme {
	if s.DefaultSites {
		return defaultRaces
	}
	return races
}

// The layout of a seed. It stays below 2^53, for tools that read JSON numbers as floats.
const (
	themeShift = 48      // the bits from here to leanBit number the Themes from 1
	leanBit    = 1 << 52 // saved plans depend on this
)

// Seed returns a seed of the theme, given one that names none.
func (t *Theme) Seed(seed uint64) uint64 {
	if t.lean {
		seed |= leanBit
	}
	return seed | uint64(1+slices.Index(Themes, t))<<themeShift
}

// ThemeOf returns the theme of a seed's trial: the one that the seed names, if that fits. Otherwise the seed picks one of the
// plain themes that fit.
func ThemeOf(seed uint64, space Space) *Theme {
	if t := namedTheme(seed, space); t != nil {
		return t
	}
	const salt = 40 // with it, the seeds of a plain go test pick each of the plain themes
	plain := slices.DeleteFunc(slices.Clone(Themes), func(t *Theme) bool { return !t.plain || !t.fits(space) })
	switch {
	case len(plain) > 0:
		return plain[rand.New(rand.NewPCG(seed, salt)).IntN(len(plain))]
	case Messages.fits(space):
		return Messages
	}
	return Ordinary // the test has only actions, or lost replies
}

// namedTheme returns the theme that a seed names, or nil if there is none that fits.
func namedTheme(seed uint64, space Space) *Theme {
	if i := (seed&^leanBit)>>themeShift - 1; i < uint64(len(Themes)) && Themes[i].fits(space) {
		return Themes[i]
	}
	return nil
}

// IsLean reports whether the clients of a seed's trial do little. Operations take most of a trial's CPU time, and a deep bug needs
// many faults, but few operations. A lean trial is also calm, since yields would take a quarter of its time.
func IsLean(seed uint64) bool { return seed/leanBit == 1 }

// LeanInterval returns the time between the operations of a lean trial's clients. It is about a round trip of a storm.
func LeanInterval(lease time.Duration) time.Duration {
	if lease > cheapLease { // such a lease says nothing about the pace of the system
		lease = 0
	}
	return min(max(lease/8, 100*time.Millisecond), 400*time.Millisecond)
}

func (s Space) hasHarmless() bool {
	harmless, _ := s.faults()
	return harmless != nil
}

func (s Space) hasHarmful() bool {
	_, harmful := s.faults()
	return harmful != nil
}

func (s Space) hasAny(kinds ...string) bool {
	return slices.ContainsFunc(kinds, func(kind string) bool { return s.Kinds[kind] != nil })
}

func (s Space) hasCrashPoints() bool {
	return s.hasAny(fault.KillAt, fault.PowerOffAt, fault.Failpoint)
}

func (s Space) hasOutages() bool      { return s.hasAny(outageKinds...) }
func (s Space) hasStorms() bool       { return s.Virtual && s.hasOutages() }
func (s Space) hasOwnSites() bool     { return s.hasAny(fault.Preempt) && !s.DefaultSites }
func (s Space) hasDefaultSites() bool { return s.hasAny(fault.Preempt) && s.DefaultSites }

func (s Space) hasReplicas() bool {
	return s.Clients && len(s.Nodes) > 1 && s.hasAny(fault.Sever, fault.Kill, fault.PowerOff, fault.Stop)
}
