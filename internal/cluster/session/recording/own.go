package recording

import (
	"errors"
	"path/filepath"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/evidence"
)

var own scope.Key[*Recording]

// NewOwn begins a recording for one isolated scope, which EndOwn keeps or removes as a whole. It looks like the recording of a
// run with one test, so the same tools read it. The result is nil if nothing is recorded.
func NewOwn(s *scope.Scope, pkg string, c *config.Config, store *artifacts.Store, report *leaselog.Writer) *Recording {
	r := New(pkg, c, store, report)
	if r != nil {
		r.own, r.report = true, nil // the report follows the events of the test binary
		r.policy = evidence.PolicyOf(c)
		own.Set(s, r)
	}
	return r
}

// IsShared reports whether r is the test binary's recording, which is always kept after a failure.
func (r *Recording) IsShared() bool { return r != nil && !r.own }

// Sinks returns where events and the logs of nodes go.
func (r *Recording) Sinks() (*events.Recorder, *events.Logs) { return r.events, r.logs }

// EndOwn ends the recording of a scope, and returns its directory; "" if the directory has been removed, or never existed. files,
// if not "", is a directory to keep with it.
func EndOwn(s *scope.Scope, keep bool, files string) (dir string) {
	r := own.Get(s)
	if r == nil {
		return ""
	}
	defer r.store.Nowhere(errors.New("the recording has ended")) // otherwise its timer would keep the store alive for half an hour
	if r.keep.Store(keep); keep {
		// Only now is the verdict known: the release of the lease, or a cleanup after it, may have changed it.
		r.recordSaid("", capture.Trial(s, r.events))
		r.NotCovered(s.Name, r.policy.Decide(evidence.Evidence{Test: s.Name, Items: s.Tally.Counts().EvidenceItems.OfFailedRun()}).Lines)
		if r.open(); files != "" {
			r.store.CopyDir(filepath.Base(files), files) // an error must not change the verdict
		}
		return r.Close(1)
	}
	return r.Close(0)
}
