package testlease

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/deadlock"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

// Require leases a cluster to t, or returns the lease that t or one of its parents already has. If no cluster is available, it
// ends the test with a diagnosis: the test fails, or is skipped if the test or the configuration says so.
func Require(t testing.TB, options requirement.Requirement) *Held {
	t.Helper()
	if process.Inherited() != nil {
		// This happens if TestMain calls dist.Main only under some condition.
		fmt.Fprintln(os.Stderr, "dist: this process was started as a node, but its TestMain has run the tests: dist.Main must be its first statement; this process stops here, because it would otherwise start nodes of its own")
		os.Exit(97)
	}
	s := &session.Current
	if err := s.CheckBubble(t.Name()); err != nil {
		t.Fatal(err)
	}

	// Identify the test. The session receives this as data, and never sees t.
	c := session.Caller{ID: scope.Identify(t), At: caller()}
	if err := s.Check(c); err != nil {
		return refuse(t, c, err)
	}

	// A test shares the cluster that it, or a parent, already has.
	if h := holder.Inherited(c.Scope); h != nil {
		if err := c.Conflict(h.Tenant, options); err != nil {
			return refuse(t, c, err)
		}
		h.share(t)
		return h
	}

	// The wait for a cluster has its own timeouts.
	defer c.Scope.Pause()()

	// Merge the plan, the options and the configuration.
	request, notes, err := s.Resolve(t.Context(), c, options)
	for _, w := range notes.Warnings {
		t.Logf("dist: %s", w)
	}
	if err != nil {
		return refuse(t, c, err)
	}

	// Wait for the cluster.
	capture.Start(t)
	ctx, cancel := scope.UntilEnd(t.Context(), t, deadlineMargin, 0)
	defer cancel()
	var held atomic.Pointer[Held]
	request.Announce = func(reason string) { announce(t, reason) }
	request.Say = func(node string, w nodeproto.Words) error { return held.Load().say(node, w) }
	leased, err := s.Acquire(ctx, c, request)
	if err != nil {
		return refuse(t, c, err)
	}
	h := &Held{Tenant: leased, t: t, caller: c, parallel: scope.IsParallel(t)}
	held.Store(h)
	holder.Set(c.Scope, h)

	account.Open(t)

	// Tie the lease to the test. Nodes may write to t.TempDir until they exit, so its removal,
	// which the first call registers, has to be registered before the release.
	if leased.IsLocal() && scope.IsStandard(t) { // Ginkgo returns a new directory for each call
		disown := func() {}
		t.Cleanup(func() { disown() }) // after the removal, during which the process may be killed
		disown = s.AdoptTempDir(leased, filepath.Dir(t.TempDir()))
	}
	t.Cleanup(func() {
		t.Helper()
		h.release()
	})
	context.AfterFunc(t.Context(), h.Mark) // the context ends with the test function
	if simulated.On && needs.Embeds(h.Request.Requirement) {
		h.letCleanupsFinish()
	}
	deadline, ok := scope.Timeout(t)
	if ok && !h.Debugged() {
		h.alarm = s.Watch(leased, deadline, h.isOver, h.logHang)
	}
	deadlock.Start(deadlock.Test{Tenant: leased, Dir: s.Dir(), Failed: t.Failed, Fail: h.failVerbatim, Warn: h.warn})

	// Tell the test which cluster it has.
	attributes(t, h.Lease)
	h.logLease(notes.Advice)
	h.logUnheard()
	if len(request.Debug.Nodes) > 0 {
		if err := session.AwaitDebugger(t.Context(), leased, deadline); err != nil {
			return refuse(t, c, err)
		}
	}
	return h
}

// refuse skips or fails a test that gets no cluster. It returns only if t.Fatal does.
func refuse(t testing.TB, c session.Caller, err error) *Held {
	t.Helper()
	text, skip := session.Current.Refuse(c, err)
	text = inert.Text(text)
	refusal(t, err)
	if skip {
		t.Skip(text)
	}
	attribute(t, attrArtifacts, session.Current.Recording(c.Scope).Dir())
	f := finding.Refusal(err)
	simulated.NoteFinding(f.Signature)
	t.Fatal(f.Text(text))
	return nil
}

// announce immediately reports what a test is waiting for. Without -v, a test's log is shown only after the test has ended and
// failed.
func announce(t testing.TB, reason string) {
	fmt.Fprintf(t.Output(), "dist: waiting: %s\n", reason) // Logf would prefix a file and line in dist
	if !testing.Verbose() && !scope.Of(t).Quiet {
		fmt.Fprintf(os.Stderr, "dist: %s waits: %s\n", t.Name(), reason)
	}
}

// logLease writes to the test's log which cluster it has.
func (h *Held) logLease(advice string) {
	t, l := h.t, h.Lease
	t.Helper()
	if isQuiet(t) {
		return
	}
	text := fmt.Sprintf("dist: cluster %s: %s in %v (%s)", l.ID, describeNodes(l), l.Startup.Round(10*time.Microsecond), l.Decision.Reason)
	t.Log(text)
	h.recording().Print(l.Test(), text)
	if advice != "" {
		capture.Notef(t, "%s", advice)
	}
	for _, try := range l.Tried {
		t.Logf("dist: a start failed: %s", inert.Text(fmt.Sprint(try)))
	}
}

// toldUnheard is set once a trial has printed the note of logUnheard.
var toldUnheard atomic.Bool

// logUnheard logs which Antithesis assertions are not collected, if a node has shown that the test binary links the SDK. The SDK
// chooses its output file before any code of dist runs.
func (h *Held) logUnheard() {
	h.t.Helper()
	const text = "dist: the test binary links Antithesis' SDK, whose assertions are not collected from the test process itself, nor from pods"
	switch {
	case !antithesis.Linked() || isQuiet(h.t):
	case !h.Scope.Quiet:
		h.t.Log(text)
	case !toldUnheard.Swap(true): // the log of a trial that passes is never shown
		fmt.Fprintln(os.Stderr, text)
	}
}

// isQuiet reports whether t is a benchmark without -v: what a benchmark logs is always printed.
func isQuiet(t testing.TB) bool {
	_, isB := t.(*testing.B)
	return isB && !testing.Verbose()
}

func describeNodes(l *manager.Lease) string {
	verb := "started"
	if l.Reused() {
		verb = "reused"
	}
	names := make([]string, 0, l.Size())
	for _, n := range l.Nodes {
		if n.Running() || l.Decision.Row == "attached" { // late nodes have not started
			names = append(names, n.Name()+events.Process(n.PID()))
		}
	}
	if len(names) == 0 {
		return "no node started"
	}
	return verb + " " + strings.Join(names, ", ")
}

// deadlineMargin is the part of a test's time that is reserved for reporting why it failed.
const deadlineMargin = time.Second

// caller is the file:line outside dist that called Require.
func caller() string {
	for _, f := range stack.Callers() {
		if !f.IsOwn() && f.File != "" {
			return f.Position()
		}
	}
	return ""
}
