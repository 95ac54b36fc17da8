package network

import "github.com/distkit/dist/internal/session/scope"

// EnvSeed is the variable with the seed of all that is left to chance: of
// schedules of faults, and of loss.
const EnvSeed = scope.EnvSeed

// Seed is the seed that EnvSeed gives; 0 if it gives none.
func Seed() (uint64, error) { return scope.SeedFromEnv() }

// SeedOf is the seed of a test and all its subtests, by the name of one of them:
// one for everything, so that one variable repeats it. It is the one that EnvSeed
// gives or, where that gives none, one by chance, and another one when the test
// runs again.
func SeedOf(test string) (uint64, error) { return scope.Named(test).Seed() }

// SeedOver says that a test, or subtest, that may have asked for its seed has ended.
func SeedOver(test string) { scope.Named(test).RetireSeed() }
