package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/recovered"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file acts as the service's supervisor.

// nameOf returns the name of one end of a link.
func (s *sweep) nameOf(end int) string {
	switch {
	case end == fault.Client:
		return fault.ClientName
	case end < fault.Client: // see fault.Tap
		return s.first().Name()
	}
	return s.faults.Nodes()[end].Name
}

// indexOf returns the number by which links name a node.
func (s *sweep) indexOf(n *dist.Node) int {
	return slices.IndexFunc(s.faults.Nodes(), func(other fault.Node) bool { return other.Name == n.Name() })
}

// memberAt returns the node of the group that takes part in an exchange.
func (s *sweep) memberAt(e *exchange.Exchange) *dist.Node {
	name := s.nameOf(e.Link.From)
	if e.OfClient() {
		name = s.nameOf(e.Link.To)
	}
	nodes := s.Group.Nodes()
	return nodes[slices.IndexFunc(nodes, func(n *dist.Node) bool { return n.Name() == name })]
}

func (r *run) kill(ctx context.Context, n *dist.Node) error {
	r.note(n.Name(), "killed")
	_, err := r.s.faults.Apply(ctx, fault.Op{Kind: fault.Kill, Nodes: []string{n.Name()}})
	return err
}

func (r *run) restart(ctx context.Context, n *dist.Node) {
	s := r.s
	r.restarted = true
	err := s.faults.Restart(ctx, n.Name())
	if err == nil && s.Started != nil {
		c := r.start(ctx, "the function given to Started", firstPatience, func(ctx context.Context) error { return s.Started(ctx, n.Try()) })
		<-c.done
		err = cmp.Or(c.misuse, c.err)
	}
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		r.fail(fmt.Errorf("%s does not start again: %w", n.Name(), err))
		return
	}
	s.proxy.Identify() // it may have dialed before its process was known
	r.note(n.Name(), "restarted")
}

// bounce gives a node a new process.
func (r *run) bounce(ctx context.Context, n *dist.Node) error {
	err := r.kill(ctx, n)
	r.restart(ctx, n)
	return err
}

// canRestart reports whether the service comes back by itself when a node is restarted.
func (s *sweep) canRestart() bool {
	return s.Started != nil || slices.Contains(s.faults.Servers(), s.first().Name())
}

// revive restarts the nodes that have exited by themselves.
func (r *run) revive(ctx context.Context) {
	select {
	case err := <-r.panics:
		r.crash(err)
	default:
	}
	r.reviewLogs()
	for _, n := range r.s.members {
		if why := r.s.faults.Exit(n.Name()); why != fault.NoExit && why != fault.ExitByOp && ctx.Err() == nil {
			cmp.Or(r.after, r).judgeExit(ctx, n) // a retry may finish before the exit is noticed
			r.restart(ctx, n)
		}
	}
}

// skipLogs marks all that the nodes have logged so far as reviewed.
func (s *sweep) skipLogs() {
	for _, n := range s.faults.Nodes() {
		s.reviewed = append(s.reviewed, engine.LogSize(s.faults.LogFile(n.Name)))
	}
}

// reviewLogs judges the panics that net/http has recovered since the last call, in any group.
func (r *run) reviewLogs() {
	s := r.s
	for i, n := range s.faults.Nodes() {
		file, from := s.faults.LogFile(n.Name), s.reviewed[i]
		s.reviewed[i] = engine.LogSize(file)
		for _, p := range recovered.Find(file, from, s.reviewed[i]) {
			if exit.Sweep.Judge(p.Facts).Fails {
				cmp.Or(r.after, r).crash(&handlerPanic{n.Name, p.Diagnose(n.Name, s.t.Name())})
			}
		}
	}
}

// A handlerPanic is a runtime error that net/http has recovered.
type handlerPanic struct {
	node      string
	diagnosis *diagnostics.Diagnosis
}

func (p *handlerPanic) Error() string {
	return fmt.Sprintf("net/http on %s recovered a %s\n%s", p.node, p.diagnosis.Cause, strings.Join(p.diagnosis.Evidence, "\n"))
}

// symptom distinguishes two bugs with the same message.
func (p *handlerPanic) symptom() string {
	id := finding.Classify(finding.Violation, p.diagnosis).Identity
	return id.Signature + ": " + strings.Join(id.Code, "; ")
}

// judgeExit excuses the exit of a node, or fails the run for it.
func (r *run) judgeExit(ctx context.Context, n *dist.Node) {
	s := r.s
	r.note(n.Name(), "exited")
	status, _ := n.Wait(ctx) // the lease now leaves the verdict to the sweep
	// The sweep injects no fault that ends a process, except for its own kills.
	facts := exit.Facts{Cause: exit.Crashed, Moment: exit.InFaults, Outage: r.outageOf(n), Defect: !status.Success()}
	var words, log string
	if lost, ok := errors.AsType[*dist.LostError](s.faults.Lost(ctx, n.Name())); ok && lost.Diagnosis != nil {
		words, facts.Defect = finding.LastWords(lost.Diagnosis)
		if finding.IsMisuse(lost.Diagnosis) {
			r.fail(misuse.Mark(lost))
			return
		}
		facts.Disconnected = finding.IsNetworkError(words)
		cause := crashlog.Find(lost.Log)
		log = strings.Join(lost.Log[cause.From:cause.To], "\n")
	}
	err := fmt.Errorf("%s exited (%v): %s\n%s", n.Name(), status, excerpt.FirstLine(words), log)
	if exit.Sweep.Judge(facts).Fails {
		r.crash(err)
		r.exited = true
	} else {
		s.excused = append(s.excused, err)
	}
}

// outageOf returns when the sweep last broke a connection that a node may have needed. To hold a request beyond the lease
// counts as that, since it fences the node.
func (r *run) outageOf(n *dist.Node) exit.Outage {
	hitNode := r.caught != nil && !r.caught.OfClient()
	breaksConnection := r.way != exchange.Held || r.s.Lease > 0
	switch {
	case hitNode && breaksConnection && r.s.memberAt(r.caught).Name() == n.Name():
		return exit.CurrentOutage
	case r.caught != nil || r.s.hit != nil:
		return exit.EarlierOutage
	}
	return exit.NoOutage
}
