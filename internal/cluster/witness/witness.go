// Package witness has the [lease.Witness] of a scripted test, on which a trial's witness builds.
package witness

import (
	"context"
	"errors"
	"sync"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/exit"
)

// For returns the witness that a request brings, or else a new one for a scripted test.
func For(r *lease.Request) lease.Witness {
	if r.Witness != nil {
		return r.Witness
	}
	return &Basic{Rules: exit.Ordinary, Shared: r.Shared}
}

// A Basic witness records what a test knows of each exit, and judges an exit only when it is asked to. It does not
// follow the cluster, which may have other leases before, after and beside its own.
type Basic struct {
	Rules  exit.Rules
	Shared bool // other tests may be using the nodes

	mu    sync.Mutex
	known map[*supervisor.Exit]knowledge
}

// knowledge is what a test has learned of an exit, and done about it.
type knowledge struct {
	awaited bool   // see exit.Facts
	noticed bool   // the error of a call, a fault or a health check has told the test of it
	stopped string // why the test stopped the node after the exit; "" if it has not
}

// learn updates the knowledge of the exit of p. It does nothing if p is nil or running.
func (w *Basic) learn(p *supervisor.Process, update func(*supervisor.Exit, *knowledge)) {
	if p == nil || p.Running() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.known == nil {
		w.known = make(map[*supervisor.Exit]knowledge)
	}
	k := w.known[p.Exit()]
	update(p.Exit(), &k)
	w.known[p.Exit()] = k
}

func (w *Basic) knowledgeOf(e *supervisor.Exit) knowledge {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.known[e]
}

// inTime reports whether the test can still accept an exit. A test that has tried to stop the process has shown
// that it took it for running.
func (k knowledge) inTime(e *supervisor.Exit) bool {
	return e.Request == supervisor.NoRequest && k.stopped == ""
}

// Awaiting implements [lease.Witness].
func (w *Basic) Awaiting(_ string, p *supervisor.Process) (done func(error)) {
	early := p.Running() // then a kill or a restart that races with the crash changes nothing
	return func(err error) {
		if err != nil {
			return
		}
		w.learn(p, func(e *supervisor.Exit, k *knowledge) {
			k.awaited = k.awaited || k.inTime(e) || early && e.Verdict == supervisor.Crashed
		})
	}
}

// Serving implements [lease.Witness]. If the process exits, the error of the start fails the test, unless the test
// has asked to judge it. So that exit counts as awaited, in a trial too.
func (w *Basic) Serving(_ string, p *supervisor.Process) (done func(error)) {
	return func(err error) {
		if errors.As(err, new(*supervisor.LostError)) {
			w.learn(p, func(e *supervisor.Exit, k *knowledge) { k.awaited = k.awaited || k.inTime(e) })
		}
	}
}

// Noticed implements [lease.Witness].
func (w *Basic) Noticed(p *supervisor.Process) {
	w.learn(p, func(e *supervisor.Exit, k *knowledge) { k.noticed = k.noticed || k.inTime(e) })
}

// Stopping implements [lease.Witness].
func (w *Basic) Stopping(p *supervisor.Process, why string) {
	w.learn(p, func(_ *supervisor.Exit, k *knowledge) {
		if k.stopped == "" {
			k.stopped = why
		}
	})
}

// StoppedAfterExit reports whether the test has stopped or replaced p when that had already exited. It is too late
// to expect that exit.
func (w *Basic) StoppedAfterExit(p *supervisor.Process) bool {
	return w.knowledgeOf(p.Exit()).stopped != ""
}

// facts adds what the test knows to the cluster's facts.
func (w *Basic) facts(e lease.Ending) exit.Facts {
	f, k := e.Facts, w.knowledgeOf(e.Exit)
	f.Awaited, f.Shared = k.awaited, w.Shared
	return f
}

// Unexpected implements [lease.Witness]. Schedules and workloads restart such a node, so it leaves out a program
// that has exited with status 0, whatever the verdict on that is going to be.
func (w *Basic) Unexpected(e lease.Ending) bool {
	return !e.Completed && w.Rules.Judge(w.facts(e)).Fails
}

// Report implements [lease.Witness].
func (w *Basic) Report(e lease.Ending) []lease.Problem {
	f := w.facts(e)
	if e.Raced || w.Rules.Expected(f) {
		return nil
	}
	fails := w.Rules.Judge(f).Fails
	if e.Recovered && !fails {
		return nil
	}
	var details []string
	k := w.knowledgeOf(e.Exit)
	if k.noticed {
		details = append(details, "the test saw this exit as an error, and may have taken that for an error that it expects")
	}
	if k.stopped != "" {
		details = append(details, "afterwards it was "+k.stopped)
	} else if e.Restarted && e.Exit.Request == supervisor.NoRequest {
		details = append(details, "it was started again afterwards")
	}
	d := e.Diagnose(w.Rules.Finished(f), details...)
	if d == nil {
		return nil
	}
	return []lease.Problem{{Node: e.Node, Diagnosis: d, Fails: fails, Noticed: k.noticed}}
}

// Spawned implements [lease.Witness].
func (*Basic) Spawned(string) {}

// Exited implements [lease.Witness].
func (*Basic) Exited(lease.Ending) {}

// Leased implements [lease.Witness].
func (*Basic) Leased(string) {}

// Restarting implements [lease.Witness]. The test gets the error of a failed start, and judges it.
func (*Basic) Restarting(context.Context, string, bool) (done func(error)) { return func(error) {} }

// Review implements [lease.Witness]. Report has left nothing to tell.
func (*Basic) Review() []lease.Problem { return nil }
