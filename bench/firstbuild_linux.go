package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// firstBuildLine measures the longest wait of a new user of simulation.
var firstBuildLine = line{
	name:    "simulated_build",
	doc:     "CPU time of the first simulated build of examples/embedded, with only the standard library and dist's tools cached (goal: ratio ≤ 0.6)",
	floor:   "its real build",
	measure: measureFirstBuild,
	rounds:  1,
}

// measureFirstBuild builds a copy of the checkout, and reaches the module cache through a new link. The directory of a package is
// part of its key in Go's cache, so everything outside the standard library is compiled again.
func measureFirstBuild(ctx context.Context, _ *place, _ int) (sample, error) {
	checkout, err := goList(ctx, ".", "{{.Module.Dir}}", "github.com/distkit/dist/bench")
	if err != nil {
		return sample{}, err
	}
	modules, err := command(ctx, "go", "env", "GOMODCACHE").Output()
	if err != nil {
		return sample{}, err
	}
	temp, err := os.MkdirTemp("", "dist-bench-")
	if err != nil {
		return sample{}, err
	}
	defer os.RemoveAll(temp)
	copied, linked := filepath.Join(temp, "checkout"), filepath.Join(temp, "modules")
	if err := errors.Join(os.CopyFS(copied, os.DirFS(checkout)), os.Symlink(strings.TrimSpace(string(modules)), linked)); err != nil {
		return sample{}, err
	}

	const simulatedTest, noTest = "^TestPartition$", "^$"
	if _, err := testEmbedded(ctx, checkout, simulatedTest); err != nil { // which fills the caches
		return sample{}, err
	}
	var costs []time.Duration
	for _, tests := range []string{noTest, simulatedTest, simulatedTest} {
		cost, err := testEmbedded(ctx, copied, tests, "GOMODCACHE="+linked)
		if err != nil {
			return sample{}, err
		}
		costs = append(costs, cost)
	}
	// The last run does all that the one before it does, apart from the simulated build.
	return sample{ours: float64(costs[1] - costs[2]), floor: float64(costs[0])}, nil
}

// testEmbedded runs some tests of examples/embedded in a checkout, and returns the CPU time of all processes.
func testEmbedded(ctx context.Context, checkout, tests string, env ...string) (time.Duration, error) {
	cmd := command(ctx, "go", "test", "-vet=off", "-count=1", "-run="+tests)
	cmd.Dir = filepath.Join(checkout, "examples", "embedded")
	cmd.Env = append(append(cmd.Environ(), "DIST_SIMULATE=on"), env...)
	if _, err := combinedOutput(cmd); err != nil {
		return 0, err
	}
	return processCPU(cmd), nil
}
