//go:build linux && (amd64 || arm64)

package machine

import (
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file picks the reading of the clock after which a second or a day is to begin. Computing takes no time, so a date drawn at
// random would almost never turn over between two readings. Stepping the clock would be a fault. So the trial ends at the pick,
// and is run again with a date that fits: see job.Report.TurnoverAt.

const (
	// turnoverScales lets the pick reach the end of a test that reads the clock at some dozens of lines.
	turnoverScales = 6
	// latestTurnover keeps the trial's start close to the turnover, so that a certificate of today stays valid.
	latestTurnover = time.Minute
)

var (
	turnover *sched.Lottery
	// readingsAt counts by a hash of the line. A map would draw from the random numbers of the test's process.
	readingsAt [1 << 10]int
)

func wantsTurnover() bool {
	return Job.Vary[vary.NewSecond]+Job.Vary[vary.NewDay] > 0
}

// offerTurnover follows each reading of the clock.
func offerTurnover(callers []uintptr) {
	if turnover == nil {
		turnover = sched.NewLottery(Kernel.Queue.Stream("turnover"), turnoverScales)
	}
	user, between := attribute(callers)
	if user == nil || between&(own|indirect) != 0 || now() > latestTurnover {
		return
	}
	site := uint32(user.Line*31+len(user.Function)) % uint32(len(readingsAt))
	if readingsAt[site]++; !turnover.Picks(site, readingsAt[site]) {
		return
	}
	// The second run makes this reading too. So the program never reads a whole second, which a real clock hardly ever shows.
	if at := time.Since(Job.Epoch); !Job.HasTurnover {
		Finish(job.Report{TurnoverAt: at})
	}
}

// hasTurnedOver reports whether the trial's date has been chosen for a kind.
func hasTurnedOver(kind vary.Kind) bool {
	return (kind == vary.NewSecond || kind == vary.NewDay) && Job.HasTurnover
}
