package suite

import (
	"cmp"
	"math/rand/v2"
	"strconv"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/goflags"
)

// This file says which seeds a search gets, and how many. That depends only on the work of its trials, and not on their CPU time, so
// it is the same on each machine: see job.Effort.

// An allowance bounds the seeds that a test gets beyond the usual five.
type allowance struct {
	seeds int           // in all
	work  time.Duration // beyond that of two more trials
}

var (
	// everyTest keeps a test within one and a half times of what five seeds cost in new processes.
	everyTest = allowance{30, 50 * time.Millisecond}
	// namedTests is shared by those that -run selects in a package. It is about what the command costs anyway.
	namedTests = allowance{1000, 2 * time.Second}
)

const (
	// trialWork is what each trial costs beyond its own work, and serverWork what a set-up costs that is shared.
	trialWork, serverWork = 1500 * time.Microsecond, 10 * time.Millisecond
	// hiddenWork is how many times its allowance a test may take in CPU time. Work does not count mere computing.
	hiddenWork = 5
	// leastHidden keeps that limit away from a test that computes nothing, whose trials cost more on a busy machine.
	leastHidden = 600 * time.Millisecond
	// raceSlowdown is how many times that it may take under the race detector.
	raceSlowdown = 5
	// maxNamed is how many tests of a package -run can select for them to count as named.
	maxNamed = 16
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

// allowance returns that of the search's test, and whether that is one of a few that the user has named.
func (s *search) allowance() (_ allowance, isNamed bool) {
	if s.Selection.Run == "" || len(s.pkg.searches) > maxNamed {
		return everyTest, false
	}
	return allowance{namedTests.seeds, namedTests.work / time.Duration(len(s.pkg.searches))}, true
}

// allot sets how many seeds a search gets that has had the usual ones, if the user has not said so.
func (s *search) allot() {
	if s.HasCount || s.For > 0 || s.Seed != 0 || s.alone != nil || s.shown.Stop != nil {
		return
	}
	a, isNamed := s.allowance()
	setUp, each := s.meanWork()
	if length := blockLength(s.efforts, s.seeds, a.seeds); length == 1 {
		each += setUp
	} else if s.efforts.SetUpVaries {
		each += setUp / time.Duration(length)
	}
	work := a.work + 2*each
	s.allotted, s.drawsRare = min(s.seeds+int(work/(each+trialWork)), a.seeds), s.drawsRare || isNamed
	s.cpuLimit = s.cpu + max(hiddenWork*(work+setUp), leastHidden)
	if goflags.IsOn(append(goflags.Split(s.GoFlags), s.BuildFlags...), "race") {
		s.cpuLimit *= raceSlowdown
	}
}

// meanWork returns that of the usual seeds.
func (s *search) meanWork() (setUp, tests time.Duration) {
	n := time.Duration(min(s.seeds, seeds.PlainTrials))
	return s.efforts.SetUp.Work / n, s.efforts.Tests.Work / n
}

// blockLength returns how many seeds share a set-up, among so many in all. sum is of so many trials that have not.
func blockLength(sum job.Efforts, trials, total int) int {
	setUp, tests := sum.SetUp.Work/time.Duration(trials), sum.Tests.Work/time.Duration(trials)
	switch {
	case !sum.SetUpVaries && time.Duration(min(total, longestBlock))*setUp > 4*serverWork:
		return longestBlock
	case sum.SetUpVaries && setUp > serverWork: // the flake may be in either, so each gets half of the work
		return min(max(int((setUp+serverWork)/(tests+trialWork)), 1), longestBlock)
	}
	return 1
}

// nthSeed returns the next seed of the search, which is its nth, from 0. After the usual ones, each has yields, and may share its
// set-up. But whether a failure is a flake has to be told by trials of every kind.
func (s *search) nthSeed(n int) uint64 {
	seed := s.nextSeed()
	if n < seeds.PlainTrials || s.seeds < seeds.PlainTrials || s.rules.IsReplay || s.isUndecided() {
		return seed
	}
	total := max(s.allotted, s.Seeds)
	if s.For > 0 {
		total = longestBlock
	}
	length := blockLength(s.efforts, seeds.PlainTrials, total)
	if s.alone != nil && s.rules.WantsAnyOrder { // the order is a part of the set-up
		length = 1
	}
	for ; ; seed = s.nextSeed() {
		if length > 1 {
			seed = s.block.next(seed, length)
		}
		if sim.NewPlainTrial(seed, nil, nil).Plan.Vary[vary.Yield] > 0 {
			s.block.used++
			s.yielding++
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

// mayRestore reports whether a server is likely to run the trial of a seed more cheaply than a new process. The first trial shows that.
func (s *search) mayRestore(seed uint64) bool {
	count := func(service job.Service) int64 { return s.services[service].Load() }
	// A server that fails wastes a trial. One failure in many may only be the machine's trouble.
	if s.seeds == 0 || count(job.Unservable) > (count(job.Served)+count(job.ServedCostly))/16 {
		return false
	}
	e, allocated := s.efforts, s.efforts.Tests.Allocated
	if !sim.IsShared(seed) {
		allocated += e.SetUp.Allocated
	} else if e.SetUp.Work > e.Tests.Work {
		return true
	}
	return count(job.ServedCostly) == 0 && allocated < restorable*int64(min(s.seeds, seeds.PlainTrials))
}

// addEfforts takes those of a trial. The usual seeds stand for all.
func (s *search) addEfforts(e job.Efforts) {
	if sum := s.efforts; s.seeds <= seeds.PlainTrials {
		s.efforts = job.Efforts{SetUp: sum.SetUp.Plus(e.SetUp), Tests: sum.Tests.Plus(e.Tests), SetUpVaries: sum.SetUpVaries || e.SetUpVaries}
	}
}

// seedSource returns the seeds of a search. Unless the user has named one, the first is calm, so a test that cannot be simulated
// shows that at once.
func (r *run) seedSource() func() uint64 {
	next, count := seedsFrom(cmp.Or(r.Seed, sim.WithDice(seeds.PlainSeed(0)))), 0
	return func() uint64 {
		if count++; count == seeds.PlainTrials+1 && r.For > 0 && r.Seed == 0 {
			next = seedsFrom(sim.WithDice(rand.Uint64()))
		}
		return next()
	}
}

// seedsFrom returns a seed, and then those that follow from it.
func seedsFrom(first uint64) func() uint64 {
	random, isFirst := seeds.NewRandom(sim.WithoutDice(first)), true
	return func() uint64 {
		spec, _ := random.Next()
		if isFirst {
			isFirst = false
			return first
		}
		return sim.WithDice(spec.Plan.Seed)
	}
}

// newShuffle returns a random value for -shuffle.
func newShuffle() string { return strconv.Itoa(1 + rand.IntN(1e9)) }

// nextRecipe returns that of the nth seed of the search, from 0.
func (s *search) nextRecipe(n int) recipe {
	c := s.base.withSeed(s.nthSeed(n))
	c.with = s.rareKinds(n, c.seed)
	if isReplayed := n == 0 && (s.alone != nil || len(s.pkg.searches) == 1); isReplayed {
		c.shrunk = s.Shrunk
	}
	if s.alone != nil && s.rules.WantsAnyOrder {
		if s.isVaried = true; n > 0 || s.Seed != 0 { // the order of the source shows which tests need their predecessors
			c.shuffle = newShuffle()
		}
	}
	return c
}

// rareKinds returns the rare variations for the nth seed. Every other trial goes without, since only such a trial can show that a
// failure is a flake: see tally.addEnd.
func (s *search) rareKinds(n int, seed uint64) []vary.Kind {
	switch {
	case n == 0 && s.Seed != 0:
		return s.With
	case n%2 == 0, s.rules.IsReplay:
		return nil
	case s.With == nil && s.drawsRare && n >= seeds.PlainTrials:
		return vary.DrawRare(seed)
	}
	return s.With
}
