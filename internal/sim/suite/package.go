package suite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/trouble"
	"github.com/distkit/dist/internal/text/excerpt"
)

// This file has what comes before and after the trials of a package.

// list finds a package's tests, and prepares the searches of those that may be simulated. The error is the machine's trouble.
func (r *run) list(ctx context.Context, p *Package) (err error) {
	if p.IsCached || p.IsNotBuilt {
		return nil
	}
	if r.Cover && p.built.Err == nil {
		if p.coverDir, err = os.MkdirTemp(r.TempDir, "cover-"); err != nil {
			return fmt.Errorf("make a directory for the coverage: %w", err)
		}
	}
	var simulable []string
	if err = p.built.Err; p.built.Executable != "" && err == nil {
		limited, cancel := r.withTimeout(ctx)
		defer cancel()
		var read *job.Inputs
		simulable, read, err = p.built.List(limited, r.simTest("", p.coverDir), r.launch(p, nil))
		p.inputs.add(read)
	}
	if trouble.IsMarked(err) {
		return err
	} else if err != nil {
		p.Limit = excerpt.FirstLine(err.Error())
		return nil
	}
	slices.Sort(simulable)
	p.simulable = simulable
	for _, name := range r.selected(p) {
		t := &Test{Name: name}
		p.Tests = append(p.Tests, t)
		if _, isListed := slices.BinarySearch(simulable, name); !isListed {
			t.unit(name).Evidence.Limit = "its file is built only with cgo, or only without the tag distsim"
		} else if isExample(name) && !r.isReplay() { // most print in an order that only sleeps ensure
			t.unit(name).Evidence.Limit = "it is an Example"
		} else {
			p.searches = append(p.searches, r.newSearch(p, t))
		}
	}
	r.tests.Add(int64(len(p.searches)))
	return nil
}

// selected returns the top-level tests that go test would run. One name stands for a test of the package and for an external one.
func (r *run) selected(p *Package) (names []string) {
	seen := make(map[string]bool)
	for _, name := range p.built.Tests {
		if !seen[name] && r.Selection.Selects(name) {
			seen[name], names = true, append(names, name)
		}
	}
	return names
}

func isExample(name string) bool { return strings.HasPrefix(name, "Example") }

// endTrials sums up the trials of a package, and frees what they have needed. The error is the machine's trouble, or that of -debug.
func (r *run) endTrials(ctx context.Context, p *Package) error {
	if p.IsCached || p.IsNotBuilt || p.Limit != "" {
		return nil
	}
	defer os.Remove(p.built.Executable) // a large project has gigabytes of them
	for _, s := range p.searches {
		if err := s.conclude(ctx); err != nil {
			return err
		}
	}
	if p.together != nil {
		p.together.concludeTogether()
	}
	p.IsCutOff = p.together != nil && p.together.seeds == 0 && !r.hasFailure.Load()
	p.searches, p.together = nil, nil // the logs of a large suite would fill the memory
	if err := r.replayKnown(ctx, p); err != nil {
		return err
	}
	if r.Cover && p.built.Executable != "" {
		if err := r.addSimulatedCoverage(ctx, p); err != nil {
			return err
		}
	}
	if r.goesOn(ctx) {
		r.store(p)
	}
	return nil
}

// finish gives a package its verdicts, once real Go has run what it has to. The error is the machine's trouble.
func (r *run) finish(ctx context.Context, p *Package) (err error) {
	p.begin()
	if !p.IsNotBuilt {
		err = unlessCanceled(r.runReal(ctx, p))
	}
	err = cmp.Or(err, r.awaitRepetitions(ctx))
	if r.goesOn(ctx) {
		r.settleKnown(p)
	}
	for _, t := range p.withMain() {
		r.judge(t)
	}
	awaitsReal := slices.ContainsFunc(p.Main.Units, func(u *Unit) bool { return u.Decision.AwaitsReal })
	p.IsCutOff = p.IsCutOff || awaitsReal && !r.isReplay()
	p.Elapsed = time.Since(*p.began.Load())
	return err
}
