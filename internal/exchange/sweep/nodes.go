package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/crashlog"
	"github.com/distkit/dist/internal/exchange"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/text/excerpt"
)

// This file plays the service's supervisor.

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
	if err != nil {
		r.fail(fmt.Errorf("%s does not start again: %w", n.Name(), err))
		return
	}
	s.proxy.Identify() // it may have dialed before its process was known
	r.note(n.Name(), "restarted")
}

// revive restarts the nodes that have exited by themselves.
func (r *run) revive(ctx context.Context) {
	select {
	case err := <-r.panics:
		r.fail(err)
	default:
	}
	for _, n := range r.s.members {
		if why := r.s.faults.Exit(n.Name()); why != fault.NoExit && why != fault.ExitByOp && ctx.Err() == nil {
			cmp.Or(r.after, r).judgeExit(ctx, n) // a retry may be quicker than the news of an exit
			r.restart(ctx, n)
		}
	}
}

// judgeExit lets a service give up when it loses its database, but not by a runtime error.
func (r *run) judgeExit(ctx context.Context, n *dist.Node) {
	s := r.s
	r.note(n.Name(), "exited")
	status, _ := n.Wait(ctx)       // the verdict on the exit is now the sweep's
	_, err := n.WaitLog(ctx, `$.`) // no line matches, and the error explains the exit
	var words, log string
	defect := !status.Success()
	if lost, ok := errors.AsType[*dist.LostError](err); ok && lost.Diagnosis != nil {
		words, defect = finding.LastWords(lost.Diagnosis)
		cause := crashlog.Find(lost.Log)
		log = strings.Join(lost.Log[cause.From:cause.To], "\n")
	}
	exit := fmt.Errorf("%s exited (%v): %s\n%s", n.Name(), status, excerpt.FirstLine(words), log)
	deprived := r.caught != nil && r.way != exchange.Held && !r.caught.OfClient() && s.memberAt(r.caught).Name() == n.Name()
	disconnected := (r.caught != nil || s.hit != nil) && finding.IsNetworkError(words)
	if !defect && (deprived || disconnected) {
		s.excused = append(s.excused, exit)
	} else {
		r.fail(exit)
	}
}
