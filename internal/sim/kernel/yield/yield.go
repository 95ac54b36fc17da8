// Package yield decides where goroutines let others overtake them, and for how long.
//
// The edited runtime offers a yield at each synchronization and system call. Only those of the user's code and its libraries are
// taken: see roleOf. Random yields at synchronization points are the idea of ConTest (Edelstein et al., 2002).
package yield

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// An Offer is a chance to yield. The runtime has a struct with the same layout.
type Offer struct {
	Operation string    // "before Lock", or the description of a site of package preempt
	Callers   []uintptr // return addresses, the innermost first
	IsIO      bool
	IsAlone   bool // no other goroutine of the process is runnable
}

// A Chooser answers the offers of one trial.
type Chooser struct {
	// Yielded has the lines at which goroutines have yielded so far.
	Yielded []vary.Yielded
	// NoPauses has all yields take no virtual time.
	NoPauses bool
	// BoundsDelays keeps the pauses and stalls that it draws within vary.MostDelay.
	BoundsDelays bool
	// InLoggers lets goroutines yield in the standard library's loggers too. Under the race detector, the lock of a logger would
	// otherwise order all that one goroutine does between two lines before the other.
	InLoggers bool
	// TrustsOwnLibraries leaves out what dist's libraries do in each node. Their pauses would use up its Budget, and so shorten those
	// of the user's code. A search keeps them, since saved plans depend on that.
	TrustsOwnLibraries bool
	// InLibrary lets goroutines yield in the packages of concurrentLibrary too.
	InLibrary bool
	// AfterSleeps lets goroutines stall at the end of a sleep, so that they miss a freeze no more than others. Earlier seeds lack that.
	AfterSleeps bool
	// Oversleeps makes each sleep late, and HasOverslept says that there has been one.
	Oversleeps, HasOverslept bool
	// RoleAt is a shortcut, and may be nil. It returns what [Role.Within] makes of the frames at a return address.
	RoleAt func(pc uintptr) Role
	// Taken has all yields so far, if ListsYields is set, up to vary.MaxSingles.
	Taken       []vary.Single
	ListsYields bool

	exact   []vary.Single // see TakeOnly
	isExact bool

	stalls *stalls // nil until BeginStalls
	freeze *freeze // nil until BeginFreeze
	survey *survey // nil until BeginSurvey
	last   *site   // that has had the last offer
	delays delays  // only with BoundsDelays

	queue     *sched.Queue
	odds      int
	only      []string
	expand    func(pc uintptr) []stack.Frame
	callers   [1 << callerBits]*caller // a hash table with chaining; the lookups of a map would cost more than all else here
	namesakes map[string]int           // how many sites have each name
}

// New returns a Chooser that takes one offer in odds. Unless only is empty, it has the sites and functions
// that may yield. expand returns the frames at a return address, with those that were inlined, the innermost first.
func New(q *sched.Queue, odds int, only []string, expand func(pc uintptr) []stack.Frame) *Chooser {
	return &Chooser{queue: q, odds: odds, only: only, expand: expand, namesakes: make(map[string]int)}
}

// A site is an operation below one call in the user's code.
type site struct {
	vary.Yielded
	operation string
	random    *rand.Rand // nil if the plan leaves the site out. Its own, so that leaving others out changes none of its draws.
	yields    int

	library    *stack.Frame    // nil unless the call is one in concurrentLibrary
	aimedAt    []time.Duration // the lengths of the waits that a survey has aimed a stall at
	isSurveyed bool

	id      uint32        // see siteID
	offers  int           // so far
	singles []vary.Single // those of TakeOnly that are yet to come
}

const (
	// fatigue is the number of yields at a site that lengthen its odds by one. So n arrivals cost about √n yields, and a hot
	// loop cannot take all the time.
	fatigue = 16
	// rareYields is the number of yields up to which a site counts as rare.
	rareYields = 8

	// The number of turns, and the length of a pause, are drawn from so many powers of two.
	turnScales, pauseScales = 7, 8
	maxPause                = vary.LongestPause
)

// These are operations of the runtime.
const beforeSleep, afterSleep = "before Sleep", "after Sleep"

// Choose answers an offer in a process with a budget. The goroutine is to give up its turn so many times, which takes no virtual
// time, or to pause, which also lets messages and timers overtake it. Usually both results are 0.
func (c *Chooser) Choose(o *Offer, b *Budget) (turns int, pause time.Duration) {
	if o.Operation == afterSleep && !c.AfterSleeps {
		return 0, 0
	}
	at := c.userCall(o)
	if at == nil && c.InLibrary {
		at = c.libraryCall(o)
	}
	if at == nil {
		return 0, 0
	}
	s := c.siteOf(at, o.Operation)
	if s.offers++; c.isExact {
		turns, pause = c.nextSingle(s)
	} else {
		turns, pause = c.drawAt(s, b)
	}
	c.last = s
	c.survey.noteOffer(s, c.queue.Now())
	switch {
	case pause > 0:
		turns = 0
	case turns == 0, o.IsAlone:
		return 0, 0
	}
	if c.ListsYields && len(c.Taken) < vary.MaxSingles {
		c.Taken = append(c.Taken, vary.Single{Site: s.id, Offer: s.offers, Turns: turns, Pause: pause})
	}
	if pause > maxPause {
		c.Yielded = append(c.Yielded, vary.Yielded{Site: s.Site, Place: s.Place, Stall: pause})
		return turns, pause
	}
	if s.yields == 0 && !slices.Contains(c.Yielded, s.Yielded) {
		c.Yielded = append(c.Yielded, s.Yielded)
	}
	s.yields++
	return turns, pause
}

// drawAt draws the answer to the offer that a site has just had.
func (c *Chooser) drawAt(s *site, b *Budget) (turns int, pause time.Duration) {
	pause = max(c.stalls.at(s), c.freeze.at(s, c.queue.Now()))
	if pause == 0 && s.random != nil && s.random.IntN(c.odds+s.yields/fatigue) == 0 {
		turns, pause = c.draw(s, b)
	}
	if c.Oversleeps && pause == 0 && s.operation == beforeSleep {
		pause, c.HasOverslept = vary.TimerSlack, true
	}
	if pause > 0 && c.BoundsDelays && !c.delays.admit(c.queue.Now(), pause) {
		return turns, 0
	}
	return turns, pause
}

// draw draws the length of a yield.
func (c *Chooser) draw(s *site, b *Budget) (turns int, pause time.Duration) {
	turns = 1 << s.random.IntN(turnScales)
	length := maxPause >> s.random.IntN(pauseScales)
	if wantsPause := s.random.IntN(2) == 0; wantsPause && !c.NoPauses && !c.freeze.isPending() {
		pause = b.grant(c.queue.Now(), length, s.yields < rareYields, s.random)
	}
	return turns, pause
}

// Last describes the offer that Choose has just answered with a yield: its number at its site, and the frame of the standard library
// that has made it, which is nil for one of the user's code.
func (c *Chooser) Last() (offer int, library *stack.Frame) { return c.last.offers, c.last.library }

// IsOfUser reports whether an operation is one of the user's code.
func (c *Chooser) IsOfUser(o *Offer) bool { return c.userCall(o) != nil }

func (c *Chooser) siteOf(at *call, operation string) *site {
	for _, s := range at.sites {
		if s.operation == operation {
			return s
		}
	}
	s := &site{operation: operation, Yielded: vary.Yielded{Site: at.frame.Function + ": " + operation, Place: at.frame.Place()}}
	if instrumented, ok := sitename.Parse(operation); ok {
		s.Site = instrumented.Name
	}
	if at.isOfLibrary {
		s.library = &at.frame
	}
	isSelected := len(c.only) == 0 || slices.Contains(c.only, s.Site) || slices.Contains(c.only, sitename.Function(s.Site))
	c.namesakes[s.Site]++
	s.id = siteID(s.Site, c.namesakes[s.Site])
	s.singles = c.singlesAt(s.id)
	if isSelected && c.odds > 0 && operation != afterSleep { // a pause before it does the same
		s.random = c.queue.Stream(fmt.Sprint(s.Site, c.namesakes[s.Site]))
	}
	at.sites = append(at.sites, s)
	return s
}
