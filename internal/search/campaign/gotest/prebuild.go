//go:build !distsim

package gotest

import (
	"path/filepath"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/sys/prebuilt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// prebuilding keeps parallel tests from writing the same executables at once.
var prebuilding sync.Mutex

// prebuild builds the programs that trials may run, if distkit search is going to ship them to pods. It builds
// every package in the configuration, because a trial may choose any program, or upgrade to it.
func (s subject) prebuild(trials harness.Test, plans corpus.Corpus) error {
	t := s.t
	if !prebuilt.Filling() {
		return nil
	}
	prebuilding.Lock()
	defer prebuilding.Unlock()
	c, err := config.Load(scope.ConfigDir)
	if err != nil {
		return err
	}
	r := &lease.Request{Dir: source.WorkDir, Flags: gobuild.TestFlags(testing.CoverMode()), Groups: []lease.Group{{}}}
	if c.File != "" {
		r.Dir = filepath.Dir(c.File)
	}
	r.Package = packagePath()
	r.Preemptible = true
	r.Binary = &lease.Binary{Instrument: c.Instrument}
	builder := placement.Builder{Root: func() (string, error) { return t.TempDir(), nil }}
	// Ignore errors: module-wide instrument patterns may match nothing in a package whose nodes are all programs. A
	// trial that does need the instrumented test binary reports that it is missing.
	builder.BuildAll(t.Context(), r)
	r.Groups = nil
	for _, p := range c.Programs {
		if p.Package != "" {
			r.Groups = append(r.Groups, lease.Group{Program: p})
		} else if err := program.BuildProbe(t.Context(), &p.Ready, builder.Root); err != nil {
			return err
		}
	}
	if _, err := builder.BuildAll(t.Context(), r); err != nil {
		return clustererr.Diagnose(clustererr.Of(err, diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: "build programs for the pods"}))
	}
	_, err = s.chooseBackend(trials, plans) // which builds the simulation
	return err
}
