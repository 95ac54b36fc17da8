package network

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/trial"
)

// EnvSeed is the variable with the seed of all that is left to chance: of
// schedules of faults, and of loss.
const EnvSeed = "DIST_SEED"

// Seed is the seed that EnvSeed gives; 0 if it gives none.
func Seed() (uint64, error) {
	text := os.Getenv(EnvSeed)
	if text == "" {
		return 0, nil
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seed == 0 {
		return 0, fmt.Errorf("%s=%s: a seed is a number from 1 to 18446744073709551615", EnvSeed, text)
	}
	return seed, nil
}

// seeds are those that were chosen by chance.
var seeds = struct {
	sync.Mutex
	of map[string]*testSeed // by test
}{of: make(map[string]*testSeed)}

type testSeed struct {
	seed uint64
	over map[string]bool // the test, which is "", and its subtests that have ended
}

// SeedOf is the seed of a test and all its subtests, by the name of one of them:
// one for everything, so that one variable repeats it. It is the one that EnvSeed
// gives or, where that gives none, one by chance, and another one when the test
// runs again.
func SeedOf(test string) (uint64, error) {
	if tr := trial.Named(test); tr != nil {
		return tr.Seed, nil
	}
	if seed, err := Seed(); seed != 0 || err != nil {
		return seed, err
	}
	top, sub, _ := strings.Cut(test, "/")
	seeds.Lock()
	defer seeds.Unlock()
	s := seeds.of[top]
	// No two subtests have the same name: what has ended is there again only
	// because the whole test is.
	if s == nil || s.over[""] || s.over[sub] {
		s = &testSeed{over: make(map[string]bool)}
		for s.seed == 0 {
			s.seed = rand.Uint64()
		}
		seeds.of[top] = s
	}
	return s.seed, nil
}

// SeedOver says that a test, or subtest, that may have asked for its seed has ended.
func SeedOver(test string) {
	top, sub, _ := strings.Cut(test, "/")
	seeds.Lock()
	defer seeds.Unlock()
	if s := seeds.of[top]; s != nil && trial.Named(test) == nil {
		s.over[sub] = true
	}
}
