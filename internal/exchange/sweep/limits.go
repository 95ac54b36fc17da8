package sweep

import (
	"time"
)

// limits bound the waits of a run. A withheld request may own a lock, and a service may retry for ever.
// docs/reference/exchanges.md states them.
type limits struct {
	hold     time.Duration // of a held or late request
	outage   time.Duration
	patience time.Duration // for a call or a check, once leases have run out
	linger   time.Duration // between the last call and the check
}

const (
	firstPatience = time.Minute // before anything is known of the request
	minLinger     = 20 * time.Millisecond
	maxLinger     = 5 * time.Second
	// grace is how long the test's functions may take to notice the end of their context.
	grace = time.Second
	// enough is the age by which a sweep that has found something stops.
	enough = 5 * time.Second

	minHold       = 200 * time.Millisecond
	minOutage     = 1500 * time.Millisecond // outlasts the retries of common clients
	minPatience   = 3 * time.Second
	progressEvery = 5 * time.Second
)

// limitsFor returns those of a scenario that usually takes so long.
func limitsFor(usual, lease, linger time.Duration) limits {
	hold := lease + max(minHold, 3*usual)
	return limits{hold: hold, outage: max(minOutage, hold), patience: max(minPatience, 10*usual), linger: linger}
}
