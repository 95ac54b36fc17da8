package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// A zoo searches the correct, uninstrumented server of bench/zoo, with a seed that depends only on the round.
type zoo struct {
	dir, temp, test string
	env             []string
}

// inZoo builds the zoo's test for a measurement.
func inZoo(measure func(context.Context, zoo) (sample, error)) func(context.Context, *place, int) (sample, error) {
	return inPackage("zoo", func(ctx context.Context, z zoo) (sample, error) {
		z.env = append(z.env, "ZOO_BUG=", "DIST_PROGRAM_ZOO_INSTRUMENT=[]")
		return measure(ctx, z)
	})
}

// inPackage is like inZoo, for any package below bench that has a search.
func inPackage(name string, measure func(context.Context, zoo) (sample, error)) func(context.Context, *place, int) (sample, error) {
	return func(ctx context.Context, _ *place, round int) (_ sample, err error) {
		var z zoo
		if z.dir, err = goList(ctx, ".", "{{.Dir}}", "github.com/distkit/dist/bench/"+name); err != nil {
			return sample{}, err
		}
		if z.temp, err = os.MkdirTemp("", "dist-bench-"); err != nil {
			return sample{}, err
		}
		defer os.RemoveAll(z.temp)
		z.test = filepath.Join(z.temp, name+".test")
		z.env = append(os.Environ(), "DIST_EXPLORE_SHRINK=0", fmt.Sprint("DIST_SEED=", round+1),
			"DIST_ARTIFACTS_DIR="+filepath.Join(z.temp, "artifacts"))
		if err := z.build(ctx); err != nil {
			return sample{}, err
		}
		return measure(ctx, z)
	}
}

// build compiles the tests in z.dir to z.test.
func (z zoo) build(ctx context.Context) error {
	_, err := combinedOutput(z.command(ctx, "go", "test", "-c", "-o", z.test))
	return err
}

func (z zoo) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := command(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = z.dir, slices.Clip(z.env)
	return cmd
}

func combinedOutput(cmd *exec.Cmd) (string, error) {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return string(out), nil
}

// searchCommand returns the command of a search with a value of DIST_SIMULATE. It runs one trial first, so that the search builds nothing.
func (z zoo) searchCommand(ctx context.Context, simulate string, budget time.Duration, prefix ...string) (*exec.Cmd, error) {
	lasting := func(d time.Duration) *exec.Cmd {
		cmd := z.command(ctx, slices.Concat(prefix, []string{z.test, "-test.v", "-test.run=^TestExplore$/^search$"})...)
		cmd.Env = append(cmd.Env, "DIST_SIMULATE="+simulate, "DIST_EXPLORE="+d.String())
		return cmd
	}
	_, err := combinedOutput(lasting(0))
	return lasting(budget), err
}

// A searched describes a search that has passed.
type searched struct {
	trials, operations int
	wall, cpu          time.Duration // the latter of all processes
}

var searchSummary = regexp.MustCompile(`TestExplore: ([1-9]\d*) trials?(?: \([^)]*\))?, ([1-9]\d*) operations? in`)

// search runs the command of searchCommand.
func (z zoo) search(ctx context.Context, simulate string, budget time.Duration, prefix ...string) (s searched, err error) {
	cmd, err := z.searchCommand(ctx, simulate, budget, prefix...)
	if err != nil {
		return s, err
	}
	began := time.Now()
	out, err := combinedOutput(cmd)
	if err != nil {
		return s, err
	}
	s.wall, s.cpu = time.Since(began), processCPU(cmd)
	found := searchSummary.FindStringSubmatch(out)
	if found == nil {
		return s, fmt.Errorf("the search of the zoo has completed no trial:\n%s", out)
	}
	s.trials, _ = strconv.Atoi(found[1])
	s.operations, _ = strconv.Atoi(found[2])
	return s, nil
}
