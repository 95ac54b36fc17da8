package hangwatch

import (
	"testing"
	"time"
)

func TestWhenATestHangs(t *testing.T) {
	const hour = time.Hour
	none := func(time.Duration) time.Duration { return 0 }
	until := func(end time.Duration) func(time.Duration) time.Duration {
		return func(now time.Duration) time.Duration { return max(end-now, 0) }
	}
	every := func(period time.Duration) func(time.Duration) time.Duration {
		return func(now time.Duration) time.Duration { return period - now%period }
	}
	stopped := func(now time.Duration) time.Duration {
		if now < hour {
			return 24*hour - now
		}
		return 0
	}
	for _, test := range []struct {
		name           string
		turnsPerMinute uint64
		sleep, timer   func(now time.Duration) time.Duration
		want           time.Duration
	}{
		{"idle", 1, none, none, 48 * hour},
		{"light heartbeats", 20_000, none, none, 2 * hour},
		{"heavy heartbeats", 5e5, none, none, 10 * time.Minute},
		{"hard work", 1e8, none, none, 5 * time.Minute},
		{"polls", 5e5, every(time.Second), every(time.Minute), 10 * time.Minute},
		{"a sleep of a week", 5e5, until(168 * hour), none, 168*hour + 10*time.Minute},
		{"a deadline", 5e5, none, until(3 * hour), 3*hour + 10*time.Minute},
		{"a deadline that is canceled", 5e5, none, stopped, hour + 10*time.Minute},
		{"a library's timer", 5e5, none, every(30 * time.Minute), 40 * time.Minute},
		{"endless long sleeps", 1, every(hour), none, MaxTime},
	} {
		var w Watch
		var s Sample
		for hangs := false; !hangs && s.Now <= MaxTime; hangs = w.Hangs(s) {
			s.Now += Interval
			s.Turns += test.turnsPerMinute
			s.Sleep, s.Timer = test.sleep(s.Now), test.timer(s.Now)
		}
		if s.Now != test.want {
			t.Errorf("%s: it hangs after %v, want %v", test.name, s.Now, test.want)
		}
	}
}
