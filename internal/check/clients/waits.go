package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file waits for the system to serve, and says why it has not.

// awaitService waits until a write has been acknowledged: before that, a fault has nothing to destroy.
func (d *Driver) awaitService() error {
	timeout := d.rec.Demand(d.t, d.Liveness, func() bool { return d.checked || d.anyNode(func(s *service) bool { return s.wrote }) })
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.rec.Broken != nil:
		d.reported = true
		return finding.Classify(finding.Unusable, d.rec.Broken).Mark(fmt.Errorf("workload: %s: %w", d.Name, d.rec.Broken))
	case timeout != nil:
		timeout.Signature, timeout.Unserved = "liveness: never served", true
		timeout.Detail, timeout.Refused = d.refusals("no write")
		return timeout.Mark(fmt.Errorf("workload: %s: liveness: no client completed a write within %s, before any fault (see workload.Liveness and Timeout)%s%s",
			d.Name, timeout.Within, d.lastErrors(), d.lastWords()))
	}
	return nil
}

// firstWrite returns when the first write was acknowledged; ok is false if none was. d.mu is held.
func (d *Driver) firstWrite() (at time.Duration, ok bool) {
	i := slices.IndexFunc(d.log.Ops, func(op oplog.Op) bool {
		return op.Outcome == oplog.OK && slices.ContainsFunc(op.Steps, oplog.Step.Writes)
	})
	if i < 0 {
		return 0, false
	}
	return d.log.Ops[i].Return, true
}

// lastWords returns the last log lines of the first few nodes, each preceded by a newline.
func (d *Driver) lastWords() string {
	const lines = 3
	var b strings.Builder
	for _, n := range d.nodes[:min(len(d.nodes), shownErrors)] {
		for _, line := range engine.Tail(n.Log(), lines) {
			fmt.Fprintf(&b, "\n  %s | %.200s", n.Name(), diagnostics.Printable(line))
		}
	}
	return b.String()
}

// Await is the function that workload.Workload.Await returns.
func (d *Driver) Await(ctx context.Context, n int) error {
	d.t.Helper()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ended := errors.New("the clients stopped when the test function returned")
	defer context.AfterFunc(d.ctx, func() { cancel(ended) })()
	d.mu.Lock()
	before := d.rec.Answers
	d.mu.Unlock()
	gaveUp := d.rec.Await(ctx, d.t, d.scope, func() bool { return d.rec.Answers-before >= n || d.checked })

	d.mu.Lock()
	defer d.mu.Unlock() // holding d.mu keeps the test from completing
	err, fails := ctx.Err(), true
	switch {
	case d.rec.Broken != nil:
		return fmt.Errorf("workload: %s: %w", d.Name, d.rec.Broken) // Check reports it
	case n < 1:
		err = errors.New("nothing to wait for: pass Await a positive number")
	case d.checked && err == nil:
		err = errors.New("Check already stopped the clients: end the faults before calling it")
	case !d.checked && d.rec.Answers-before >= n:
		return nil
	case gaveUp != nil:
		err = gaveUp
	case context.Cause(ctx) == ended:
		err, fails = fmt.Errorf("%w: %w", ended, err), false
	default:
		fails = false
	}
	err = fmt.Errorf("workload: %s: clients received %d of %d responses: %w%s", d.Name, d.rec.Answers-before, n, err, d.lastErrors())
	if fails && !d.over {
		capture.Errorf(d.t, "%v", finding.Classify(finding.Unusable, err).Text(err.Error()))
	}
	return err
}

// Within reports whether a condition becomes true within a timeout. The condition is serialized with the methods of the
// Generator.
func (d *Driver) Within(limit time.Duration, cond func() bool) bool {
	ctx, cancel := eventually.Context(d.t, limit)
	defer cancel()
	return d.rec.Until(ctx, cond)
}

// anyNode reports whether the service of any node satisfies a predicate. d.mu is held.
func (d *Driver) anyNode(such func(*service) bool) bool {
	return slices.ContainsFunc(d.nodes, func(n *dist.Node) bool { return such(d.served[d.names[n]]) })
}

// shownErrors is the number of nodes whose last error a message shows.
const shownErrors = 3

// lastErrors returns the last error of the first few nodes on which operations have failed in this phase, each preceded by a
// newline. d.mu is held.
func (d *Driver) lastErrors() string {
	var lines []string
	for _, idle := range []bool{true, false} {
		for _, n := range d.nodes {
			if s := d.served[n.Name()]; s.failure != "" && idle != (s.wrote && s.read) {
				lines = append(lines, fmt.Sprintf("\n  last error on %s: %s", n.Name(), s.failure))
			}
		}
	}
	return strings.Join(lines[:min(len(lines), shownErrors)], "")
}

// refusals is Refusals for the last error of each node. refused is finding.Finding.Refused. d.mu is held.
func (d *Driver) refusals(missing string) (detail string, refused bool) {
	var errs []string
	for _, s := range d.served {
		errs = append(errs, s.failure)
	}
	refused = allAnswers(errs)
	return Refusals(missing, errs), refused
}

// allAnswers reports whether there are errors other than "", and none of them may mean that a node hangs or is down.
func allAnswers(errs []string) bool {
	return cmp.Or(errs...) != "" && !slices.ContainsFunc(errs, func(text string) bool {
		unresponsive := strings.Contains(text, noResponse) || text == errDown.Error()
		return check.Doubtful(errors.New(text)) || finding.IsNetworkError(text) || failedDial().MatchString(text) || unresponsive
	})
}

// failedDial matches the errors of package net for an address that leads nowhere, such as one without a port.
var failedDial = lazy.Regexp(`\bdial (tcp|udp|unix)`)

// Refusals returns the detail of a liveness failure: what is missing, and the errors that the system answers with. Timeouts and
// network errors are left out, because which of them a client saw last depends on chance.
func Refusals(missing string, errs []string) string {
	return finding.Detail(missing+"; errors", slices.DeleteFunc(errs, finding.IsNetworkError)...)
}
