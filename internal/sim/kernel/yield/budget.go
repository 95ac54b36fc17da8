package yield

import "time"

// A Budget limits the virtual time for which a process has paused goroutines. Without it, a loop around a lock would take
// seconds, and a correct program would miss its deadlines. It is a leaky bucket.
type Budget struct {
	Quantum time.Duration // by which each pause may be rounded up

	pausedUntil time.Duration
	repaidAt    time.Duration
}

const (
	// In the long run, one part in pauseShare of the time has pauses.
	pauseShare = 5
	// burst is how much longer they may be in any period. Half of it is reserved for rare sites.
	burst = 20 * time.Millisecond
)

// spend charges a pause, unless it reports false. Time in which another goroutine pauses anyway is free.
func (b *Budget) spend(now, pause time.Duration, isRare bool) bool {
	end := now + pause + b.Quantum
	cost := max(end-max(now, b.pausedUntil), 0)
	repaidAt := max(b.repaidAt, now) + pauseShare*cost
	limit := burst / 2
	if isRare {
		limit = burst
	}
	if cost > 0 && repaidAt-now > pauseShare*limit {
		return false
	}
	b.pausedUntil = max(b.pausedUntil, end)
	b.repaidAt = repaidAt
	return true
}
