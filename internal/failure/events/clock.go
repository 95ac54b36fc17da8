package events

import (
	"cmp"
	"slices"
	"time"
)

// This file has the clock of a test, which its output and its report share. own are the indexes of its events, in order of time.

// Begin returns when a test began. Its nodes may have been started ahead of time.
func Begin(all []Event, own []int) time.Duration {
	for _, i := range own {
		if all[i].Kind != Start {
			return all[i].At
		}
	}
	return 0
}

// Zero returns the origin of a test's clock: the start of its history, as in a checker's messages, or else that of the test. Of
// several histories, the one with the anomaly counts.
func Zero(all []Event, own []int) time.Duration {
	anomaly := FirstAnomaly(all, own)
	for _, i := range own {
		if e := &all[i]; e.Kind == History && (anomaly < 0 || e.File == all[anomaly].File) {
			return e.At
		}
	}
	return Begin(all, own)
}

// FirstAnomaly returns the anomaly that was complete first; -1 if there is none.
func FirstAnomaly(all []Event, own []int) int {
	first := -1
	for _, i := range own {
		if e := &all[i]; e.Kind == Anomaly && (first < 0 || e.End() < all[first].End()) {
			first = i
		}
	}
	return first
}

// zero returns the Zero of the one test that has failed, or else that has had a cluster. If there is no such test, it returns 0.
func (r *Record) zero() time.Duration {
	var leased, failed []string
	for _, e := range r.Events {
		switch {
		case e.Kind == Lease:
			leased = append(leased, e.Test)
		case e.Kind == Test && e.Outcome == Failed:
			failed = append(failed, e.Test)
		}
	}
	if len(failed) != 1 {
		failed = leased
	}
	if len(failed) != 1 {
		return 0
	}
	var own []int
	for i, e := range r.Events {
		if e.Test == failed[0] {
			own = append(own, i)
		}
	}
	slices.SortStableFunc(own, func(i, j int) int { return cmp.Compare(r.Events[i].At, r.Events[j].At) })
	return Zero(r.Events, own)
}
