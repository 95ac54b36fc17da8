package suite

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/goflags"
)

// This file says which seeds a search gets, and how many. That depends only on the work of its trials, and not on their CPU time, so
// it is the same on each machine: see facts.Effort.

// A quota bounds the seeds that a test gets beyond the usual five.
type quota struct {
	seeds int           // in all
	work  time.Duration // beyond that of two more trials
}

var (
	// everyTest keeps a test within one and a half times of what five seeds cost in new processes.
	everyTest = quota{30, 50 * time.Millisecond}
	// namedTests is shared by those that -run selects in a package. It is about what the command costs anyway.
	namedTests = quota{1000, 2 * time.Second}
)

const (
	// trialWork is what each trial costs beyond its own work, and serverWork what a set-up costs that is shared.
	trialWork, serverWork = 1500 * time.Microsecond, 10 * time.Millisecond
	// hiddenWork is how many times its quota a test may take in CPU time. Work does not count mere computing.
	hiddenWork = 5
	// leastHidden keeps that limit away from a test that computes nothing, whose trials cost more on a busy machine.
	leastHidden = 600 * time.Millisecond
	// raceSlowdown is how many times that it may take under the race detector.
	raceSlowdown = 5
	// maxNamed is how many tests of a package -run can select for them to count as named.
	maxNamed = 16
	// manyTests is how many tests a package can have for those without concurrency to get more than the usual seeds. Most tests of a
	// large one are such, and would be most of the cost of each commit.
	manyTests = 50
	// longestBlock is how many seeds share a set-up that no seed could change.
	longestBlock = sim.SeedsPerSetUp / 4
	// restorable is how many bytes a trial may allocate for a server to be cheaper than a new process.
	restorable = 24 << 20
)

// A seedBlock is the seeds that share a set-up.
type seedBlock struct {
	setUp       uint64
	drawn, used int
}

// quota returns that of the search's test, and whether that is one of a few that the user has named.
func (s *search) quota() (_ quota, isNamed bool) {
	if s.Selection.Run == "" || len(s.pkg.searches) > maxNamed {
		return everyTest, false
	}
	return quota{namedTests.seeds, namedTests.work / time.Duration(len(s.pkg.searches))}, true
}

// allot sets how many seeds a search gets that has had the usual ones, if the user has not said so.
func (s *search) allot() {
	if s.Count > 0 || s.For > 0 || s.Seed != 0 || s.alone != nil || s.shown.Unsupported != nil {
		return
	}
	if !s.isConcurrent && len(s.pkg.searches) > manyTests {
		return
	}
	a, isNamed := s.quota()
	setUp, each := s.meanWork()
	if length := blockLength(s.efforts, s.seeds, a.seeds); length == 1 {
		each += setUp
	} else if s.efforts.SetUpVaries {
		each += setUp / time.Duration(length)
	}
	work := a.work + 2*each
	s.allotted, s.drawsRare = min(s.seeds+int(work/(each+trialWork)), a.seeds), s.drawsRare || isNamed
	s.cpuLimit = s.cpu + max(hiddenWork*(work+setUp), leastHidden)
	if goflags.IsOn(s.allFlags(), "race") {
		s.cpuLimit *= raceSlowdown
	}
}

// meanWork returns that of the usual seeds.
func (s *search) meanWork() (setUp, tests time.Duration) {
	n := time.Duration(min(s.seeds, usualSeeds))
	return s.efforts.SetUp.Work / n, s.efforts.Tests.Work / n
}

// blockLength returns how many seeds share a set-up, among so many in all. sum is of so many trials that have not.
func blockLength(sum facts.Efforts, trials, total int) int {
	setUp, tests := sum.SetUp.Work/time.Duration(trials), sum.Tests.Work/time.Duration(trials)
	switch {
	case !sum.SetUpVaries && time.Duration(min(total, longestBlock))*setUp > 4*serverWork:
		return longestBlock
	case sum.SetUpVaries && setUp > serverWork: // the flake may be in either, so each gets half of the work
		return min(max(int((setUp+serverWork)/(tests+trialWork)), 1), longestBlock)
	}
	return 1
}

// A cursor says how far a search has got in its seeds. A copy can go on without changing the original.
type cursor struct {
	n        int // the seeds so far
	yielding int // how many of those were chosen for their yields
	block    seedBlock

	aimed, aimedAtTimers int // how many of them have had an aimed stall

	source *seedList
}

// A seedList is an endless list of seeds, which grows as it is read.
type seedList struct {
	seed uint64
	rest *seedList // nil until it is read
	draw func() uint64
}

// draw returns the next seed of the source.
func (c *cursor) draw() uint64 {
	l := c.source
	if l.rest == nil {
		l.seed, l.rest = l.draw(), &seedList{draw: l.draw}
	}
	c.source = l.rest
	return l.seed
}

// nextSeed returns the seed at a cursor, and moves that on. After the usual ones, each has yields, and may share its set-up. But
// whether a failure is a flake has to be told by trials of every kind.
func (s *search) nextSeed(c *cursor) uint64 {
	seed := c.draw()
	if c.n++; c.n <= usualSeeds || s.rules.IsReplay || s.isUndecided() {
		return seed
	}
	total := max(s.allotted, s.firstSeeds())
	if s.For > 0 {
		total = longestBlock
	}
	length := blockLength(s.efforts, usualSeeds, total)
	if s.alone != nil && s.rules.WantsAnyOrder { // the order is a part of the set-up
		length = 1
	}
	for ; ; seed = c.draw() {
		if length > 1 {
			seed = c.block.next(seed, length)
		}
		if sim.SpecOf(seed, nil, nil).Plan.Vary[vary.Yield] > 0 {
			c.block.used++
			c.yielding++
			return seed
		}
	}
}

// next returns a seed of the block, or of a new one, which gets some random bits, if it has had its length.
func (b *seedBlock) next(bits uint64, length int) uint64 {
	if b.drawn == 0 || b.used >= length || b.drawn == sim.SeedsPerSetUp {
		*b = seedBlock{setUp: bits}
	}
	b.drawn++
	return sim.SharedSeed(b.setUp, b.drawn-1)
}

// mayRestore reports whether a server is likely to run the trial of a seed more cheaply than a new process. The first trial shows that,
// unless the test is sure to get several.
func (s *search) mayRestore(seed uint64) bool {
	count := func(service facts.Service) int64 { return s.services[service].Load() }
	if s.seeds == 0 {
		return s.test.MustSimulate && s.Seed == 0
	}
	// A server that fails wastes a trial. One failure in many may only be an infrastructure error.
	if count(facts.Unservable) > (count(facts.Served)+count(facts.ServedCostly))/16 {
		return false
	}
	e, allocated := s.efforts, s.efforts.Tests.Allocated
	if !sim.IsShared(seed) {
		allocated += e.SetUp.Allocated
	} else if e.SetUp.Work > e.Tests.Work {
		return true
	}
	return count(facts.ServedCostly) == 0 && allocated < restorable*int64(min(s.seeds, usualSeeds))
}

// addEfforts takes those of a trial. The usual seeds stand for all.
func (s *search) addEfforts(e facts.Efforts) {
	if sum := s.efforts; s.seeds <= usualSeeds {
		s.efforts = facts.Efforts{SetUp: sum.SetUp.Plus(e.SetUp), Tests: sum.Tests.Plus(e.Tests), SetUpVaries: sum.SetUpVaries || e.SetUpVaries}
	}
}

// seedSource returns the seeds of a search, in a repetition of go test -count that is numbered from 0. Unless the user has named one,
// the very first is calm, so a test that cannot be simulated shows that at once.
func (r *run) seedSource(repetition int) *seedList {
	next, count := seedsFrom(cmp.Or(r.Seed, sim.WithStreams(seeds.UsualSeed(repetition)))), 0
	return &seedList{draw: func() uint64 {
		if count++; count == usualSeeds+1 && r.For > 0 && r.Seed == 0 {
			next = seedsFrom(sim.WithStreams(rand.Uint64()))
		}
		return next()
	}}
}

// seedsFrom returns a seed, and then those that follow from it.
func seedsFrom(first uint64) func() uint64 {
	random, isFirst := seeds.NewRandom(sim.WithoutStreams(first)), true
	return func() uint64 {
		spec, _ := random.Next()
		if isFirst {
			isFirst = false
			return first
		}
		return sim.WithStreams(spec.Plan.Seed)
	}
}

// shuffleOf returns a value for -shuffle that is random, but the same for a seed throughout the run.
func (r *run) shuffleOf(seed uint64) string {
	return strconv.Itoa(1 + rand.New(rand.NewPCG(seed, r.shuffleSalt)).IntN(1e9))
}

// trialConfigAt returns the configuration at a cursor, and the cursor after that.
func (s *search) trialConfigAt(at cursor) (trialConfig, cursor) {
	n := at.n
	c := s.base.withSeed(s.nextSeed(&at))
	c.with = s.rareKinds(n, c.seed)
	c.date = s.otherDate(n, c.seed)
	c.isDrawn = s.With == nil || n == 0 && s.seedDrawsRare
	c = s.aim(c, n, &at)
	if isReplayed := n == 0 && (s.alone != nil || len(s.pkg.searches) == 1); isReplayed {
		c.shrunk = s.Shrunk
	}
	if s.alone != nil && s.rules.WantsAnyOrder {
		if s.isVaried = true; n > 0 || s.Seed != 0 { // the order of the source shows which tests need their predecessors
			c.shuffle = s.shuffleOf(c.seed)
		}
	}
	return c, at
}

// otherDate returns the date for the nth seed; zero for the usual one. A test gets the others only once it has passed on that, which is
// the latest. So no certificate expires on any of them.
func (s *search) otherDate(n int, seed uint64) time.Time {
	if s.For == 0 || len(s.OtherDates) == 0 || n < usualSeeds || !s.hasPassed(s.test.Name) || s.isUndecided() {
		return time.Time{}
	}
	i := seed / sim.SeedsPerSetUp % uint64(len(s.OtherDates)+1) // the seeds of one set-up share their date
	if i == 0 {
		return time.Time{}
	}
	return s.OtherDates[i-1]
}

// rareKinds returns the rare variations for the nth seed. Every other trial goes without, since only such a trial can show that a
// failure is a flake: see tally.addEnd.
func (s *search) rareKinds(n int, seed uint64) []vary.Kind {
	switch {
	case n == 0 && s.seedDrawsRare && s.With == nil:
		return sim.DrawRare(seed)
	case n == 0 && s.Seed != 0:
		return s.With
	case n%2 == 0, s.rules.IsReplay:
		return nil
	case s.With == nil && s.drawsRare && n >= usualSeeds:
		return sim.DrawRare(seed)
	}
	return s.With
}
