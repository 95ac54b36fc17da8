package manager

import "github.com/distkit/dist/internal/cluster/session/scope"

// The seed is all that the manager takes from a test's scope, and this is the only file that may import it.

// seedOf returns the seed of the named test. It fails if DIST_SEED is malformed.
func seedOf(test string) (uint64, error) { return scope.Named(test).Seed() }

// retireSeed records that the named test has ended, so that its next run draws a new seed.
func retireSeed(test string) { scope.Named(test).RetireSeed() }
