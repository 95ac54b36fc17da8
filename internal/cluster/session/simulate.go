package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file hands test functions to the simulator, and reports those that have slipped past it.

// LinkSimulator is called before Begin. If all tests are to be simulated by a binary that lacks the simulator, it builds one that has
// it, and replaces this process. That way no package has to import the simulator just in case.
func (s *Session) LinkSimulator() error {
	mode, _ := simulation.ReadMode() // Require reports an error
	isLacking := mode.IsAll() && simulation.Install == nil && runtime.GOOS == "linux"
	if !isLacking || len(selected(s.plans.Tests())) == 0 {
		return nil
	}
	err := s.execWithSimulator()
	return fmt.Errorf("%s=%s: add the simulator to the test binary: %w\nTo have the bootstrap import it, add the word simulate to one test, and run go generate",
		simulation.Env, mode, err)
}

// execWithSimulator returns only if it fails.
func (s *Session) execWithSimulator() error {
	if !gobuild.IsRunByGoTest() {
		return errors.New("go test has not just built it, so its sources may have changed")
	}
	noRoot := func() (string, error) { return "", errors.New("there is no cache directory: set HOME") }
	options := gobuild.Options{Dir: workdir.Start(), Flags: gobuild.TestFlags(testing.CoverMode()), Root: noRoot}
	x, err := gobuild.BuildWithImport(context.Background(), s.plans.Package(), simulation.Package, options)
	if err != nil {
		return err
	}
	if err := os.Chdir(workdir.Start()); err != nil {
		return err
	}
	return syscall.Exec(x.Path, append([]string{x.Path}, os.Args[1:]...), rerun.Env())
}

// InstallSimulator is called after Begin, and before the tests.
func (s *Session) InstallSimulator() error {
	if simulation.Install == nil {
		return nil
	}
	return simulation.Install(simulation.Session{
		Plan:   simulation.Plan{Tests: s.plans.Tests(), ConfigDir: s.configDir},
		Report: s.shared.report, CoverDir: s.cover.Nodes, ProgramCoverDir: s.cover.Programs,
		Outdated: s.outdated, RecordHang: s.recordHang,
	})
}

// outdated implements simulation.Session.Outdated.
func (s *Session) outdated(test, file string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	plan, _ := s.plans.Find(test)
	c := Caller{ID: scope.ID{Name: test}, At: file + ":1"}
	if err := s.plans.Outdated(s.dir, plan, c.At); err != nil {
		return c.misuse(diagnostics.BootstrapStale, diagnostics.Failure{Err: err})
	}
	return nil
}

// recordHang implements simulation.Session.RecordHang.
func (s *Session) recordHang() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, v := range s.inspector.tenants.Range {
		h := v.(*tenant.Tenant)
		countHits(h)
		if rec := s.recordingOf(h); rec != nil {
			dumps := h.Dump(ctx, 0)
			s.keepStacks(h, dumps)
			rec.Hung(h, dumps)
		}
	}
}

// noteRealCluster remembers a test that asks for real processes although it may be meant for simulation. s.mu is held.
func (s *Session) noteRealCluster(c Caller, plan requirement.Test) error {
	mode, err := simulation.ReadMode()
	if simulated.On || c.Scope.Isolated {
		return nil
	}
	unused.NoteTest()
	if mode == simulation.Off {
		return nil
	}
	if s.onReal == nil {
		s.onReal = make(map[string]bool)
	}
	if simulation.WordOf(plan.Requirement) != simulation.NoWord && s.plans.SaysSimulate(s.dir, c.Top, c.At) {
		s.onReal[c.Top] = true
	} else if mode.IsAll() {
		s.onReal[c.Top] = false
	}
	return err
}

// reportRealClusters prints the tests that noteRealCluster has remembered, except for searches and for tests that have already
// logged why they were not simulated.
func (s *Session) reportRealClusters() {
	s.mu.Lock()
	tests := maps.Clone(s.onReal)
	s.mu.Unlock()
	mayLackSearch := strings.Contains(testflag.Value("run")+testflag.Value("skip"), "/")
	for _, test := range slices.Sorted(maps.Keys(tests)) {
		reason := "it is not a Test function with a directive"
		switch hasWord := tests[test]; {
		case simulation.IsDecided(test), hasWord && mayLackSearch:
			continue
		case hasWord:
			reason = "the bootstrap wrongly lists it as a search: run go generate"
		case runtime.GOOS != "linux":
			reason = "simulation needs Linux"
		}
		line := simulation.Listing(test, reason)
		fmt.Fprintln(os.Stderr, line)
		s.notCovered(test, []string{line})
	}
}
