package progress

import "time"

// maxSilence is the longest pause between two signs of life. Some CI services end a job after ten minutes without output.
const maxSilence = 5 * time.Minute

// A Pacer spaces out lines of progress: each pause is twice as long as the last. So their number grows only slowly with the length
// of the work.
type Pacer struct {
	pause time.Duration
	last  time.Time
}

// NewPacer returns a Pacer whose first pause begins now.
func NewPacer(first time.Duration) *Pacer { return &Pacer{pause: first, last: time.Now()} }

// Due reports whether a line may be printed now. If so, the next pause begins.
func (p *Pacer) Due() bool {
	if time.Since(p.last) < p.pause {
		return false
	}
	p.pause, p.last = min(2*p.pause, maxSilence), time.Now()
	return true
}

// Restart begins the current pause again, because another line has been printed.
func (p *Pacer) Restart() { p.last = time.Now() }
