package sim

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/workdir"
)

// This file has what a test binary needs to simulate its own tests.

// OwnPackage returns the package of this test binary, given its import path. Go's test cache learns what its trials depend on.
func OwnPackage(path string) *Package {
	p := newPackage(&simbuild.SuitePackage{Path: path, Dir: workdir.Start(), HasTests: true, UsesDist: true, GoVersion: runtime.Version(), GOARCH: runtime.GOARCH})
	p.tempRoot, p.coverHash, p.prepare = scope.TempRoot, ownCoverHash, likeOwnBinary
	p.OnSources = func(list []string) { inputs.Touch(list...) }
	p.OnInputs = new(cacheInputs).add
	return p
}

// likeOwnBinary is the Package.prepare of this process.
func likeOwnBinary(ctx context.Context, what *simbuild.Simulation) (gobuild.Options, error) {
	if err := support.Platform(runtime.GOOS, runtime.GOARCH, runtime.Version()); err != nil {
		return gobuild.Options{}, err
	}
	what.GODEBUG = goflags.Recorded("DefaultGODEBUG")
	o := gobuild.Options{Dir: cmp.Or(inputs.Module(), what.ConfigDir), Flags: gobuild.TestFlags(testing.CoverMode()), Root: scope.TempRoot}
	return o, checkOwnSources(ctx, what.Package, o)
}

// cacheInputs is the set of what trials have read and Go's test cache knows of.
type cacheInputs struct{ seen sync.Map }

// add has this process look at what a trial has read, since the cache sees no other process.
func (c *cacheInputs) add(read *job.Inputs) {
	isNew := func(input any) bool {
		_, isSeen := c.seen.LoadOrStore(input, true)
		return !isSeen
	}
	for _, name := range read.Variables {
		if isNew(name) && !isReplaced(name) && name != "PWD" { // the go command sets that for the tests, but would compare its own
			os.Getenv(name)
		}
	}
	for _, f := range read.Files {
		if !isNew(f) {
			continue
		}
		if info, err := os.Stat(f.Name); err == nil && f.IsRead {
			os.ReadDir(f.Name) // counts as an open, but does not wait for a FIFO
			if info.Mode().IsRegular() {
				inputs.Touch(f.Name) // which may be outside the module, as the files of a program may
			}
		}
	}
}

// RunSelf runs this test binary again, with some more variables, and returns its output.
func RunSelf(ctx context.Context, args []string, env ...string) ([]byte, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Dir = workdir.Start()
	cmd.Env = slices.Concat(rerun.Env(), []string{"DIST_REPORT="}, env)
	cmd.Stdout = &output
	cmd.Stderr = &output
	cmd.WaitDelay = time.Second
	err = RunChild(cmd)
	return output.Bytes(), err
}
