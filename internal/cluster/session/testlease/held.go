package testlease

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/runtime/manager"
)

// Held is a tenant together with its testing.TB, which it fails and logs to.
type Held struct {
	*tenant.Tenant
	t        testing.TB
	caller   session.Caller
	parallel bool        // the test was already parallel when it called Require
	alarm    *time.Timer // fires shortly before the deadline; nil if there is no deadline

	mu    sync.Mutex
	over  bool // the test has ended: t must not be used any more
	shown bool // a failure has been printed ahead of the log

	subtests []testing.TB // that share the lease, and are running
}

// holder is the Held of a scope. It is set in each scope that has a cluster.
var holder scope.Key[*Held]

// recording returns where the test is recorded; nil if it is not.
func (h *Held) recording() *recording.Recording { return session.Current.Recording(h.Scope) }

// NoPort fails the test because it has passed method a port that node n does not have.
func (h *Held) NoPort(method, port string, n *manager.Node) {
	h.t.Helper()
	why := "the test did not ask for this port: " + nodeproto.AskForPort
	name := n.Program()
	if g := n.Group(); g != "" && name == "" {
		why = fmt.Sprintf("the test did not ask for this port in group %s: %s", g, nodeproto.AskForPort)
		for _, other := range h.Request.Requirement.Groups {
			if slices.Contains(other.Ports, port) {
				why += fmt.Sprintf("; group %s has it: use Cluster.Group", other.Name)
			}
		}
	}
	switch {
	case name == "":
	case h.Decision.Row == "attached":
		why = fmt.Sprintf("[attach.%s] of distributed.toml has no address for this port", name)
	default:
		why = fmt.Sprintf("program %s has no such port: add it to ports of [program.%s] in distributed.toml, and have the program listen there", name, name)
	}
	h.Errorf("dist: %s(%q): %s%s", method, port, spelling.DidYouMean(port, n.Ports()), why)
}

// Errorf fails the test, unless the test has already ended. Unlike testing.T.Errorf, it may be called from a goroutine that
// outlives the test.
func (h *Held) Errorf(format string, args ...any) {
	h.t.Helper()
	h.fail(finding.Classify(finding.Unusable, args...), fmt.Sprintf(format, args...))
}

func (h *Held) fail(f finding.Finding, text string) {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.over {
		return
	}
	h.recording().Print(h.Test(), text)
	capture.Errorf(h.t, "%v", f.Text(text))
	// Without -v the log appears when the test ends, and never if -timeout ends it.
	if !h.shown && !testing.Verbose() && !h.Scope.Quiet && h.t.Failed() {
		h.shown = true
		line, _, _ := strings.Cut(strings.TrimPrefix(text, "dist: "), "\n")
		fmt.Fprintf(os.Stderr, "dist: %s has failed: %s\n", h.t.Name(), inert.Line(line))
	}
}

// Fail is like Errorf, for an error. It adds the prefix "dist: " unless the error, as a diagnosis does, already has it. In a
// trial, a fault that has merely missed is only logged.
func (h *Held) Fail(err error) {
	h.t.Helper()
	text := "dist: " + strings.TrimPrefix(err.Error(), "dist: ")
	if h.Scope.MayMiss && errors.Is(err, fault.ErrMissed) {
		h.Logf("%s", text)
		return
	}
	if errors.Is(err, fault.ErrNotSimulated) {
		if !simulation.RunAgain(h.caller.Top) {
			scope.Skipped(h.t.Name(), err.Error())
			account.SkipAtEnd(h.t)
		}
		return
	}
	h.fail(finding.Classify(finding.Unusable, err), text)
}

// Logf writes to the test's log, unless the test has already ended.
func (h *Held) Logf(format string, args ...any) {
	h.t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.over {
		h.recording().Print(h.Test(), fmt.Sprintf(format, args...))
		h.t.Logf("%s", inert.Text(fmt.Sprintf(format, args...)))
	}
}

// T returns the test that holds the lease.
func (h *Held) T() testing.TB { return h.t }

func (h *Held) isOver() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.over
}

// logHang prints what the nodes are doing, shortly before -timeout terminates the test binary.
func (h *Held) logHang(text string) {
	if testing.Verbose() {
		h.Logf("%s", text)
	} else { // without -v, a test's log is lost when -timeout terminates the binary
		fmt.Fprintln(os.Stderr, h.logSoFar()+inert.Text(text))
	}
}

// share notes that a subtest uses the lease, so that its log can be shown if it hangs.
func (h *Held) share(t testing.TB) {
	sub, ok := t.(*testing.T)
	h.mu.Lock()
	defer h.mu.Unlock()
	if !ok || sub.Name() == h.t.Name() || slices.Contains(h.subtests, t) {
		return
	}
	h.subtests = append(h.subtests, t)
	sub.Cleanup(func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.subtests = slices.DeleteFunc(h.subtests, func(other testing.TB) bool { return other == t })
	})
}

// logSoFar returns what package testing has buffered for the test and for its running subtests.
func (h *Held) logSoFar() (text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range append([]testing.TB{h.t}, h.subtests...) {
		text += capture.SoFar(t)
	}
	return text
}

// failVerbatim fails the test from a goroutine of dist, whose file and line would mean nothing to the user.
func (h *Held) failVerbatim(message error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.over {
		h.recording().Print(h.Test(), message.Error())
		capture.FailVerbatim(h.t, message)
	}
}

// warn shows a message at once, even without -v.
func (h *Held) warn(text string) { h.say("barriers", nodeproto.Words{Text: text, Urgent: true}) }

// say immediately writes a node's message to its test's log. It also works during the release.
func (h *Held) say(node string, w nodeproto.Words) error {
	if h == nil {
		return errors.New("the test does not have the cluster yet")
	}
	text := node + ": " + strings.ReplaceAll(w.Text, "\n", "\n    ")
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.over {
		return errors.New("the test has ended")
	}
	h.recording().Print(h.Test(), text)
	if w.Fails {
		capture.FailVerbatim(h.t, finding.Said(w.Text, w.Checks).Text(text))
	} else {
		fmt.Fprintln(h.t.Output(), inert.Text(text)) // Log would prefix a file and line in dist
	}
	if w.Urgent && !testing.Verbose() && !h.Scope.Quiet {
		fmt.Fprintf(os.Stderr, "dist: %s: %s\n", h.t.Name(), inert.Text(text))
	}
	return nil
}
