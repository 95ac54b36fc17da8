package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/distkit/dist/bench/internal/inside"
)

var clockLines = []line{
	{
		name:    "clock_now",
		doc:     "time.Now on a node whose clock has been stepped and runs fast, median",
		floor:   "the same on a node without a clock fault",
		measure: one(inside.Job{Kind: inside.Clocks, Nodes: 2, Calls: 1000}),
	},
	{
		name:    "clock_failover",
		doc:     "from the kill of a leader of hashicorp/raft with default timeouts until the next write, at Rate(5), mean of 6",
		floor:   "the same without a clock fault",
		measure: inBinary(measureFailover),
		rounds:  3,
	},
}

var failoverTime = regexp.MustCompile(`a failover takes (\S+)`)

// measureFailover runs a test of the raft example at two rates.
func measureFailover(ctx context.Context, b *binary, _ int) (sample, error) {
	at := func(rate string) (float64, error) {
		cmd := command(ctx, b.path, "-test.run=^TestFastClocks$", "-test.v", "-failovers=6", "-rate="+rate)
		cmd.Dir = b.dir
		out, err := cmd.CombinedOutput()
		found := failoverTime.FindSubmatch(out)
		if err != nil || found == nil {
			return 0, fmt.Errorf("run TestFastClocks of %s, which only the raft example has: %v\n%s", b.pkg, err, out)
		}
		d, err := time.ParseDuration(string(found[1]))
		return float64(d), err
	}
	ours, err := at("5")
	floor, errFloor := at("1")
	return sample{ours: ours, floor: floor}, errors.Join(err, errFloor)
}
