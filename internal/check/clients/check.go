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
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/nodeset"
)

// enough returns the number of operations that Check lets run during faults that are still active, and the total number of answers
// that it waits for.
func (d *Driver) enough() int {
	if d.scope.Lean {
		return 20
	}
	return plenty
}

// Check is workload.Workload.Check.
func (d *Driver) Check() {
	d.t.Helper()
	d.mu.Lock()
	again, ops := d.checked, len(d.log.Ops)
	d.checked = true
	d.rec.Wake()
	d.mu.Unlock()
	if d.report() {
		d.stop()
		return
	}
	if again {
		d.errorf("Check was already called: start a new workload for more faults")
		return
	}
	if d.ctx.Err() == nil && slices.ContainsFunc(d.faults.Spans(), func(s fault.Span) bool { return s.To.IsZero() }) {
		d.Within(d.Timeout, func() bool { return len(d.log.Ops) >= ops+d.enough() })
	}

	ctx := context.WithoutCancel(d.ctx)
	var problems []error
	up, err := d.heal()
	d.stop()
	if err == nil {
		err = d.recover(ctx, up)
	}
	if err == nil {
		problems = append(problems, d.converge(up))
		err = d.readFinally(ctx, up)
	}
	d.closeAll()
	problems = append(problems, d.awaitSubscriptions())
	if !d.report() {
		d.noteUnreached()
		problems = append(problems, d.excuse(err))
		passed := d.conclude(slices.DeleteFunc(problems, func(err error) bool { return err == nil }))
		d.settle(passed)
	}
}

// heal ends the faults, and returns the workload's running nodes when they are ready.
func (d *Driver) heal() (up []*dist.Node, err error) {
	d.t.Helper()
	long, cancel := eventually.Context(d.t, 24*time.Hour) // the configuration limits a restart
	defer cancel()
	if d.faults.Heal(long) != nil {
		return nil, errors.New("liveness: not checked: the faults could not be healed")
	}
	var servers []string
	if !d.NoRestart {
		servers = d.faults.Servers()
	}
	restart := func(name string) error { return d.faults.Restart(long, name) }
	failed := d.faults.Revive(servers, restart)
	if failed == nil {
		intact := nodeset.Names(d.intact(d.nodes))
		stop := d.faults.KeepUp(long, slices.DeleteFunc(servers, func(name string) bool { return !slices.Contains(intact, name) }), restart)
		timeout := eventually.Patiently(d.t, d.Liveness, func(ctx context.Context) bool {
			err = d.faults.Ready(unattended.With(ctx, d.rec.Break), intact)
			return err == nil || ctx.Err() == nil
		})
		if err != nil {
			err = late(timeout, "not ready", fmt.Errorf("liveness: nodes did not become ready after healing: %w", err))
		}
		failed = stop()
	}
	if failed != nil {
		d.faults.Fail(failed)
		return nil, errors.New("liveness: a node did not restart")
	}
	if err != nil {
		return nil, err
	}
	var down []string
	for _, n := range d.nodes {
		if n.Running() {
			up = append(up, n)
		} else {
			down = append(down, n.Name())
		}
	}
	if up == nil {
		f := finding.Finding{Kind: finding.Unusable, Unanswered: finding.Since(finding.Now())}
		return nil, unavailable{f.Mark(errors.New("liveness: no node is running: restart them before Check"))}
	}
	if down != nil {
		capture.Notef(d.t, "dist: workload: checking without %s (down)", strings.Join(down, ", "))
	}
	return up, nil
}

// recover runs the clients until they have proved liveness, and the history has enough operations to check.
func (d *Driver) recover(ctx context.Context, up []*dist.Node) error {
	d.t.Helper()
	d.addClients(len(d.nodes)) // the only node that serves may have had no client
	d.run(ctx, recovering)
	var missing string
	intact, damaged := d.intact(up), d.damaged(up)
	timeout := d.rec.Demand(d.t, d.Liveness, func() bool {
		missing = d.unserved(intact)
		return missing == ""
	})
	live := timeout == nil
	if live {
		d.prove(func() bool {
			return d.rec.Answers >= d.enough() && d.nodesThat(damaged, func(s *service) bool { return !s.read }) == nil
		})
		// Wait briefly, so that a node is not reported as silent just because it is the last to recover. Trials cannot afford a
		// long wait.
		d.Within(d.Timeout/4, func() bool {
			return !slices.ContainsFunc(d.silent(intact), func(node string) bool { return !d.served[node].refused })
		})
		timeout = d.rec.Demand(d.t, d.Liveness, func() bool {
			missing = d.unanswering(intact)
			return missing == ""
		})
		live = timeout == nil
	}
	d.stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	if live {
		d.proof.served = d.served
		d.excuseSilent(intact)
		return nil
	}
	details := d.lastErrors() + d.unproven()
	if d.unserved(intact) == "" {
		details += "\n  other nodes serve; if a follower holds requests, or a standby does not listen, pass workload.AnyNode"
		if slices.ContainsFunc(d.hung(intact), func(node string) bool { return !d.reached[node] }) {
			details += "; if the node should have served, check the address and the port in the dial function"
		}
	}
	if _, ok := d.firstWrite(); !ok {
		timeout.Unserved, details = true, details+d.lastWords()
	}
	timeout.Detail, timeout.Refused = d.refusals(finding.Gist(missing))
	return late(timeout, "no service", fmt.Errorf("liveness: %s within %s after healing (see workload.Liveness and Timeout)%s", missing, timeout.Within, details))
}

// silent returns the names of the given nodes that have served before, but have served no read in this phase. d.mu is held.
func (d *Driver) silent(nodes []*dist.Node) []string {
	idle := d.nodesThat(nodes, func(s *service) bool { return !s.read })
	return slices.DeleteFunc(idle, func(node string) bool { return !d.reached[node] })
}

// hung returns the names of the given nodes that have neither served nor refused a request in this phase. A connection that the
// kernel refuses is no answer of the service. A node that has exited is judged for that instead. d.mu is held.
func (d *Driver) hung(nodes []*dist.Node) []string {
	return d.nodesThat(nodes, func(s *service) bool {
		return !s.read && !s.wrote && s.failure != errDown.Error() && !allAnswers([]string{s.failure})
	})
}

// unanswering says which of the given nodes owe an answer; "" if none does. d.mu is held.
func (d *Driver) unanswering(nodes []*dist.Node) string {
	hung := d.hung(nodes)
	if d.AnyNode || hung == nil {
		return ""
	}
	return "no request was served or refused by " + strings.Join(hung, ", ")
}

// excuseSilent logs the silent nodes, and records an excuse for each. They may be former leaders. d.mu is held.
func (d *Driver) excuseSilent(nodes []*dist.Node) {
	d.t.Helper()
	for _, node := range d.silent(nodes) {
		why := cmp.Or(d.served[node].failure, "no response")
		capture.Notef(d.t, "dist: workload: %s no longer serves after healing (see workload.EveryNode): %s", node, why)
		d.scope.Tally.Excuse(excuse.SilentNode.Once(node, why))
	}
}

// unserved says what is missing for liveness; "" if nothing is. d.mu is held.
func (d *Driver) unserved(up []*dist.Node) string {
	switch {
	case !d.anyNode(func(s *service) bool { return s.wrote }):
		return "no client completed a write"
	case !d.anyNode(func(s *service) bool { return s.read }):
		return "no client completed a read"
	case d.EveryNode:
		if idle := d.nodesThat(up, func(s *service) bool { return !s.wrote || !s.read }); idle != nil {
			return "no client completed a write and a read on " + strings.Join(idle, ", ")
		}
	}
	return ""
}

// nodesThat returns the names of the nodes whose service satisfies a predicate. d.mu is held.
func (d *Driver) nodesThat(nodes []*dist.Node, such func(*service) bool) (names []string) {
	for _, n := range nodes {
		if such(d.served[n.Name()]) {
			names = append(names, n.Name())
		}
	}
	return names
}

// readFinally runs the final read for as long as it makes progress.
func (d *Driver) readFinally(ctx context.Context, up []*dist.Node) error {
	intact := nodeset.Names(d.intact(up))
	d.mu.Lock()
	d.addFaults(&d.log)
	d.Generator.Finish(Recovery{
		Serving: d.nodesThat(up, func(s *service) bool { return s.read }),
		Sound:   slices.DeleteFunc(intact, func(node string) bool { return !d.reached[node] }),
		Skewed:  len(d.log.Skews) > 0,
		History: &d.log,
		Afford:  func(wait time.Duration) bool { return scope.Afford(d.t, wait) },
	})
	count, state := d.Generator.Progress()
	d.mu.Unlock()
	d.run(ctx, finishing)
	var timeout *eventually.Timeout
	var deadline time.Time
	for moved := true; moved && state != Finished; {
		limit := d.Liveness
		before := count
		was := state
		if state == Lacking {
			limit = d.WaitTimeout()
		}
		deadline = time.Now().Add(d.TTL + limit)
		timeout = eventually.Patiently(d.t, d.TTL+limit, func(ctx context.Context) bool {
			moved = d.rec.Until(ctx, func() bool {
				count, state = d.Generator.Progress()
				return count > before || state > was
			})
			return moved || ctx.Err() == nil
		})
	}
	if state == Overdue && time.Now().Before(deadline) { // -timeout has cut the wait short
		state = Unfinished
	}
	d.stop()
	d.mu.Lock()
	defer d.mu.Unlock()
	if timeout == nil || state != Unfinished { // the system has answered, however overloaded the machine was
		return nil
	}
	for i := range d.log.Ops { // the final read is incomplete, so unread data must not count as lost
		d.log.Ops[i].Final = false
	}
	timeout.Detail, timeout.Refused = d.refusals("no progress")
	return late(timeout, "final read", fmt.Errorf("liveness: the final read made no progress within %s%s", timeout.Within, d.lastErrors()))
}

// noteUnreached logs the nodes that have never answered. They are standbys that refuse requests, or the workload has AnyNode.
func (d *Driver) noteUnreached() {
	d.t.Helper()
	for _, n := range d.nodes {
		answered := d.reached[n.Name()]
		d.scope.Tally.Reach(n.Name(), answered)
		if failure := d.served[n.Name()].failure; failure != "" && !answered {
			capture.Notef(d.t, "dist: workload: %s never served (see workload.EveryNode): %s", n.Name(), failure)
		}
	}
}
