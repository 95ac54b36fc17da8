package scope

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"

	"github.com/distkit/dist/internal/cluster/session/unused"
)

// EnvSeed names the environment variable that seeds all random choices.
const EnvSeed = "DIST_SEED"

// SeedFromEnv returns the seed in EnvSeed; 0 if it is not set.
func SeedFromEnv() (uint64, error) {
	unused.Seed.Use()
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

// A drawnSeed is the random seed of one run of a top-level test.
type drawnSeed struct {
	mu    sync.Mutex
	seed  uint64
	ended map[string]bool // by subtest; "" is the test itself
}

var drawn Key[*drawnSeed]

// Seed returns the seed of a trial, or else the seed that a test shares with all its subtests, so that one value of EnvSeed
// reproduces them all. Without EnvSeed, a test's seed is random, and differs in each run of the test.
func (s *Scope) Seed() (uint64, error) {
	if s.trial != nil {
		return s.trial.Seed, nil
	}
	if seed, err := SeedFromEnv(); seed != 0 || err != nil {
		return seed, err
	}
	d := drawn.Default(s.Root(), new(drawnSeed))
	d.mu.Lock()
	defer d.mu.Unlock()
	// Subtests have unique names, so a subtest that has ended runs again only if the whole test is being repeated.
	if d.seed == 0 || d.ended[""] || d.ended[s.Subtest()] {
		d.seed, d.ended = max(rand.Uint64(), 1), make(map[string]bool)
	}
	return d.seed, nil
}

// RetireSeed records that a test which may have used its seed has ended.
func (s *Scope) RetireSeed() {
	if d := drawn.Get(s.Root()); d != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.seed != 0 {
			d.ended[s.Subtest()] = true
		}
	}
}
