package yield

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// This file bounds the delay that a wait of the tests can meet: see vary.MostDelay.

// A span is a part of the virtual time.
type span struct{ from, to time.Duration }

// delays has the recent spans in which some goroutine was paused. They are sorted, and apart from each other.
type delays []span

// admit adds a pause that begins now, unless that would exceed the bound, and reports whether it has.
func (d *delays) admit(now, length time.Duration) bool {
	*d = slices.DeleteFunc(*d, func(s span) bool { return s.to <= now-vary.SafeWait })
	added, earlier := span{now, now + length}, *d
	if n := len(earlier); n > 0 && earlier[n-1].to >= now {
		added, earlier = span{earlier[n-1].from, max(earlier[n-1].to, added.to)}, earlier[:n-1]
	}
	// Of the waits that overlap the pause, that which ends with it meets the most delay.
	began := added.to - vary.SafeWait
	sum := added.to - max(added.from, began)
	for _, s := range earlier {
		sum += max(s.to-max(s.from, began), 0)
	}
	if sum > vary.MostDelay {
		return false
	}
	*d = append(earlier, added)
	return true
}
