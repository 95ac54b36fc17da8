package sim

import (
	"context"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/ddmin"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/randstream"
)

// This file finds the random numbers that a failure of test functions needs: see package randstream.

const (
	// streamsCPU is the time after which no further trial is begun for that.
	streamsCPU = 2 * time.Second
	// maxStreams is how many streams explain a failure.
	maxStreams = 3
	// rerolls is how often the streams get other numbers before the failure is taken not to need theirs. A failure that three in four
	// numbers cause is then missed once in thirty times.
	rerolls = 12
	// fewRerolls is for a failure that has an explanation already.
	fewRerolls = 2
)

// neededStreams returns those of the streams of a job whose other numbers let it pass. It has been shrunk to single yields.
func neededStreams(ctx context.Context, j job.Job, left []randstream.Stream, run jobRunner) (needed []randstream.Stream) {
	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	var spent time.Duration
	passes := func(salt uint64, some []randstream.Stream) bool {
		report, _, fails := run(ctx, rerolled(j, salt, some))
		if spent += report.CPU; spent > streamsCPU {
			cancel()
		}
		return !fails && report.Tests != nil && report.Problem == ""
	}
	tries := rerolls
	if len(*j.Singles) > 0 {
		tries = fewRerolls
	}
	for salt := uint64(1); tries > 0 && len(left) > 0 && limited.Err() == nil; salt++ {
		if tries--; !passes(salt, left) {
			continue
		}
		found, isMinimal := ddmin.Minimize(limited, left, func(some []randstream.Stream) bool { return len(some) > 0 && passes(salt, some) })
		if needed = append(needed, found...); !isMinimal || len(needed) > maxStreams {
			return nil // any change of the numbers changes the schedule, so none of them is the cause
		}
		tries, left = fewRerolls, slices.DeleteFunc(slices.Clone(left), func(d randstream.Stream) bool { return slices.Contains(found, d) })
	}
	return needed
}

// rerolled returns a job in which some streams have other numbers.
func rerolled(j job.Job, salt uint64, some []randstream.Stream) job.Job {
	reroll := randstream.Reroll{Salt: salt}
	for _, d := range some {
		reroll.Streams = append(reroll.Streams, d.ID)
	}
	j.Reroll = reroll
	if slices.ContainsFunc(reroll.Streams, randstream.ID.IsOfSetUp) { // which no other trial shares now
		j.SetUp, j.MayRestore = new(*j.SetUp), false
		j.SetUp.Reroll = reroll
	}
	return j
}
