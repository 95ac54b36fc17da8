package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	seeds "github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/sys/trouble"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs go test.

// maxPattern keeps the value of -run below what Linux allows for an argument, in bytes.
const maxPattern = 100_000

// runFlag returns a -run that selects at least some tests.
func (r *run) runFlag(names []string) string {
	if pattern := r.runPattern(names); len(pattern) <= maxPattern && !slices.Contains(names, "") {
		return "-run=" + pattern
	}
	return "-run=" + r.Selection.Run
}

// countFlag returns the -count with which a test binary gives its tests with nodes as many seeds as all others get.
func (r *run) countFlag() string { return fmt.Sprint("-count=", max(r.Seeds/seeds.PlainTrials, 1)) }

// goTest runs go test for a package. The error is the machine's trouble, or context.Canceled if the run is not to go on.
func (r *run) goTest(ctx context.Context, p *Package, flags ...string) (*transcript.Package, error) {
	r.realSlots <- struct{}{}
	defer func() { <-r.realSlots }()
	if !r.goesOn(ctx) {
		return nil, context.Canceled
	}
	profile, err := os.CreateTemp(r.TempDir, "profile-")
	if err != nil {
		return nil, err
	}
	profile.Close()
	own := []string{"test", p.Path, "-json", "-count=1", "-vet=off", "-exec=" + r.Exec, "-skip=" + r.Selection.Skip, fmt.Sprint("-timeout=", r.Timeout)}
	if r.Cover {
		own = append(own, "-coverprofile="+profile.Name())
	}
	if r.Shuffle != "" {
		own = append(own, "-shuffle="+r.realShuffle)
	}
	cmd := r.goCommand(ctx, slices.Concat(own, r.BuildFlags, r.TestFlags, flags, []string{"-args"}, r.Args)...)
	if p.built.UsesDist {
		cmd.Env = append(cmd.Env, r.distEnv()...)
	}
	var output strings.Builder
	cmd.Stdout, cmd.Stderr = &output, &output
	err = sim.RunChild(cmd)
	ran := transcript.ParseJSON(output.String())
	switch {
	case ctx.Err() != nil:
		return nil, context.Canceled
	case ran.Verdict == "", ran.IsNotBuilt && trouble.Remedy(ran.Output) != "":
		return nil, fmt.Errorf("run go test %s: %w\n%s", p.Path, cmp.Or(err, errors.New("it has printed no verdict")), ran.Output)
	case ran.IsNotBuilt:
		p.IsNotBuilt, p.Output = true, ran.Output
		r.hasFailure.Store(true)
	case r.Cover:
		return ran, p.Coverage.read(profile.Name())
	}
	return ran, nil
}

// distEnv returns the variables with which a test binary simulates its tests with nodes itself, as the flags ask.
func (r *run) distEnv() []string {
	env := []string{"DIST_SIMULATE=all", "DIST_EXPLORE_SHRINK=0"} // which saves no plan in the project
	if r.Seed != 0 {
		env = append(env, fmt.Sprint("DIST_SEED=", r.Seed))
	}
	if r.For > 0 {
		env = append(env, fmt.Sprint("DIST_EXPLORE=", r.For/time.Duration(max(r.tests.Load(), 1))))
	}
	if r.Leaks {
		env = append(env, "DIST_SIMULATION_LEAKS=true")
	}
	if r.HasDate {
		env = append(env, "DIST_SIMULATION_DATE="+epoch.Format(r.Date))
	}
	return env
}

func (r *run) goCommand(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = r.Dir
	cmd.Env = slices.Concat(r.Env, []string{"PWD=" + r.Dir, "GOTMPDIR=" + r.TempDir}) // so a go command that is killed leaves nothing
	cmd.WaitDelay = time.Second
	return cmd
}
