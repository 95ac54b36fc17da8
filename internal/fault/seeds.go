package fault

import (
	"fmt"
	"hash/fnv"
	"slices"
	"sync"
)

// Seeds derives the seeds of ops from one seed. An op's seed does not depend on the ops of
// other nodes or kinds, so it is the same in whatever order goroutines apply them. Seeds is
// safe for concurrent use.
type Seeds struct {
	seed, stream uint64

	mu    sync.Mutex
	drawn map[string]int
}

// NewSeeds returns one of the independent streams of a seed.
func NewSeeds(seed, stream uint64) *Seeds {
	return &Seeds{seed: seed, stream: stream, drawn: make(map[string]int)}
}

func (s *Seeds) next(op Op) uint64 {
	key := fmt.Sprint(s.seed, s.stream, op.Kind, op.Nodes, op.Peers)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drawn[key]++
	h := fnv.New64a()
	fmt.Fprint(h, s.drawn[key], " ", key)
	return max(h.Sum64(), 1)
}

// Seeded returns an Injector for the same cluster whose ops take their seeds from s, unless s
// is nil.
func (in *Injector) Seeded(s *Seeds) *Injector { return &Injector{in.state, in.log, s, in.group} }

// SeedAll makes s the source for all ops of the cluster that have no other source of seeds, until release is called. It lets a
// schedule seed the faults that the test's own code injects in a round.
func (in *Injector) SeedAll(s *Seeds) (release func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.schedules = append(in.schedules, s)
	return func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		in.schedules = slices.DeleteFunc(in.schedules, func(other *Seeds) bool { return other == s })
	}
}

// seed gives an op a seed if it needs one. It returns the test's seed if the op's seed was derived from it, and otherwise 0.
// in.mu is held.
func (in *Injector) seed(k *Kind, op *Op) (uint64, error) {
	switch {
	case op.Seed != 0 || k.random == nil || !k.random(op.Args):
	case in.seeds != nil:
		op.Seed = in.seeds.next(*op)
	case len(in.schedules) > 0:
		op.Seed = in.schedules[len(in.schedules)-1].next(*op)
	default:
		if in.test == nil {
			seed, err := in.cluster.Seed()
			if err != nil {
				return 0, err
			}
			in.test = NewSeeds(seed, 0)
		}
		op.Seed = in.test.next(*op)
		if op.Kind == Loss || op.Kind == PowerOff { // a DIST_SEED that a user has kept must go on losing the same data
			in.numbered++
			op.Seed = in.test.seed + in.numbered
		}
		return in.test.seed, nil
	}
	return 0, nil
}
