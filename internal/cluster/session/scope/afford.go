package scope

import (
	"testing"
	"time"

	"github.com/distkit/dist/internal/sys/testflag"
)

// launched is a little before package testing starts the timer of -timeout.
var launched = time.Now()

// Afford reports whether t has time for an optional check that waits for about this long, such as for a lease to expire.
// If so, the caller is taken to run that check.
func Afford(t testing.TB, wait time.Duration) bool {
	s := Of(t)
	if s.trial != nil && s.trial.Brief {
		return false
	}
	// A trial, or a wrapper of testing.T, does not tell when -timeout expires.
	timeout, _ := time.ParseDuration(testflag.Value("timeout"))
	if timeout > 0 && !fitsTimeout(wait, time.Since(launched), timeout) {
		return false
	}
	deadline, limited := Deadline(t)
	if s.trial != nil {
		deadline, _ = s.Due()
		limited = true
	}
	if d, ok := t.Context().Deadline(); ok && (!limited || d.Before(deadline)) {
		deadline, limited = d, true
	}
	if limited && wait > time.Until(deadline)/2 {
		return false
	}
	s.waited.Store(true)
	return true
}

// fitsTimeout keeps the second half of -timeout for the tests that follow, however many tests ask. In that half it allows
// only negligible waits.
func fitsTimeout(wait, elapsed, timeout time.Duration) bool {
	return elapsed+wait <= timeout/2 || wait <= (timeout-elapsed)/50
}

// Waited reports whether [Afford] has allowed the trial a check.
func (s *Scope) Waited() bool { return s.waited.Load() }
