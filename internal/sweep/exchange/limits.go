package exchange

import (
	"time"
)

// limits bound the waits of a run. A withheld request may hold a lock, and a service may retry forever.
// docs/reference/exchanges.md documents them.
type limits struct {
	hold        time.Duration // how long a held or late request is withheld
	outage      time.Duration
	waitTimeout time.Duration // the timeout of a call or a check, once leases have expired
	linger      time.Duration // between the last call and the check
}

const (
	firstTimeout = time.Minute // the timeout before the request's duration is known
	minLinger    = 20 * time.Millisecond
	maxLinger    = 5 * time.Second
	// grace is how long the test's functions may take to notice the end of their context.
	grace = time.Second
	// enough is how long a sweep runs before it stops early, if it has found a failure.
	enough = 5 * time.Second

	minHold       = 200 * time.Millisecond
	minOutage     = 1500 * time.Millisecond // outlasts the retries of common clients
	minTimeout    = 3 * time.Second
	progressEvery = 5 * time.Second
)

// The limits of a sweep of two requests.
const (
	maxOrders  = 2000
	maxGuesses = 5 // how often an order is tried while its waits are in doubt

	// pairTries is how often two writes are released together. It misses a race of one in five once in 70,000 sweeps.
	pairTries = 50
	// onlyPairTries replaces it for two requests of one statement. On a busy machine, a narrow window can stay shut for more than
	// pairTries in a row, however the writes are timed. Such a sweep is short, and has no other evidence.
	onlyPairTries = 250
	// maxPairTries bounds the tries of a replay, and those of a pair of which too few have counted.
	maxPairTries = 500
	burstTries   = 10 // for which the machine's load is measured at once; it divides the numbers above
	maxPairs     = maxOrders / pairTries
	minStall     = 500 * time.Millisecond // half of PostgreSQL's default deadlock_timeout
)

// limitsFor returns the limits for a scenario whose usual duration is given.
func limitsFor(usual, lease, linger time.Duration) limits {
	hold := lease + max(minHold, 3*usual)
	return limits{hold: hold, outage: max(minOutage, hold), waitTimeout: max(minTimeout, 10*usual), linger: linger}
}
