package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// This file measures single simulated trials.

// firstSimulatingRelease is the floor for calm trials. That release has no variations, so all of its trials are calm.
const firstSimulatingRelease = "c6e1504b"

// A trialCost describes simulated trials that have passed.
type trialCost struct {
	operations int
	cpu        time.Duration
	memory     int64 // the peak of resident bytes
}

var trialSummary = regexp.MustCompile(`1 trial, (\d+) operations? in`)

// noAddedTrials accepts what one trial may not get to, for which the search would run another. It replaces the package's own list.
const noAddedTrials = `DIST_ACCEPT_GAPS=["assertion", "disk", "faultless", "hit", "idle", "link", "request"]`

// trial simulates the trial of DIST_SEED. It leaves out the CPU time that a search spends only once, before its first trial.
func (z zoo) trial(ctx context.Context, env ...string) (trialCost, error) {
	test := func(flag string) *exec.Cmd {
		cmd := z.command(ctx, z.test, flag)
		cmd.Env = append(cmd.Env, "DIST_SIMULATE=on", "DIST_EXPLORE=", noAddedTrials)
		cmd.Env = append(cmd.Env, env...)
		return cmd
	}
	without := test("-test.skip=/^search$")
	if _, err := combinedOutput(without); err != nil {
		return trialCost{}, err
	}
	with := test("-test.v")
	out, err := combinedOutput(with)
	if err != nil {
		return trialCost{}, err
	}
	found := trialSummary.FindStringSubmatch(out)
	if found == nil {
		return trialCost{}, fmt.Errorf("%s has not run one trial:\n%s", z.dir, out)
	}
	operations, _ := strconv.Atoi(found[1])
	usage := with.ProcessState.SysUsage().(*syscall.Rusage)
	return trialCost{operations, processCPU(with) - processCPU(without), int64(usage.Maxrss) << 10}, nil
}

// at returns the zoo of another revision, which is not built yet.
func (z zoo) at(ctx context.Context, revision string) (zoo, error) {
	root := filepath.Join(z.temp, revision)
	z.dir = filepath.Join(root, "bench", "zoo")
	z.test = root + ".test"
	return z, extractRevision(ctx, revision, root)
}

// extractRevision writes the files of a revision of this repository into a new directory. The error is an errMissing if the
// checkout lacks that revision.
func extractRevision(ctx context.Context, revision, dir string) error {
	checkout, err := goList(ctx, ".", "{{.Module.Dir}}", "github.com/distkit/dist/bench")
	if err != nil {
		return err
	}
	if _, err := combinedOutput(command(ctx, "git", "-C", checkout, "archive", "-o", dir+".tar", revision)); err != nil {
		return errMissing{fmt.Errorf("it needs the revision %s; in a shallow clone, run git fetch --unshallow: %w", revision, err)}
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	_, err = combinedOutput(command(ctx, "tar", "-xf", dir+".tar", "-C", dir))
	return err
}

// calmSeeds returns the first n values of DIST_SEED whose first trial is calm.
func calmSeeds(n int) (seeds []uint64) {
	for seed := uint64(1); len(seeds) < n; seed++ {
		if vary.Draw(seed) == nil {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

func measureCalmTrials(ctx context.Context, z zoo) (sample, error) {
	released, err := z.at(ctx, firstSimulatingRelease)
	if err != nil {
		return sample{}, err
	}
	if err := released.build(ctx); err != nil {
		return sample{}, err
	}
	sides := []zoo{z, released}
	for _, side := range sides {
		if _, err := side.trial(ctx); err != nil { // which builds the simulation
			return sample{}, err
		}
	}
	sums := make([]trialCost, len(sides))
	for _, seed := range calmSeeds(32) {
		for i, side := range sides {
			cost, err := side.trial(ctx, fmt.Sprint("DIST_SEED=", seed))
			if err != nil {
				return sample{}, err
			}
			sums[i].cpu += cost.cpu
			sums[i].operations += cost.operations
		}
	}
	perThousand := func(c trialCost) float64 { return 1000 * float64(c.cpu) / float64(c.operations) }
	return sample{ours: perThousand(sums[0]), floor: perThousand(sums[1])}, nil
}

// inRing compares a value of calm trials of bench/ring, with 256 nodes and with 64.
func inRing(value func(trialCost) float64) func(context.Context, *place, int) (sample, error) {
	return inPackage("ring", func(ctx context.Context, z zoo) (sample, error) {
		z.env = append(z.env, fmt.Sprint("DIST_SEED=", calmSeeds(1)[0]))
		if _, err := z.trial(ctx, "RING_NODES=1"); err != nil { // which builds the simulation
			return sample{}, err
		}
		large, err := z.trial(ctx, "RING_NODES=256")
		if err != nil {
			return sample{}, err
		}
		small, err := z.trial(ctx, "RING_NODES=64")
		return sample{ours: value(large), floor: value(small)}, err
	})
}
