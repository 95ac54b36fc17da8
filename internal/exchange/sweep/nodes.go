package sweep

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/crashlog"
	"github.com/distkit/dist/internal/exchange"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/finding"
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

// revive restarts the nodes that have exited by themselves. A service may give up when it loses its database, but
// not by a runtime error, and not without a fault.
func (r *run) revive(ctx context.Context) {
	s := r.s
	select {
	case err := <-r.panics:
		r.fail(err)
	default:
	}
	for _, n := range s.members {
		if why := s.faults.Exit(n.Name()); why == fault.NoExit || why == fault.ExitByOp || ctx.Err() != nil {
			continue
		}
		r.note(n.Name(), "exited")
		status, err := n.Wait(ctx) // the verdict on the exit is now the sweep's
		words, log := lastWords(n)
		exit := fmt.Errorf("%s exited (%v): %s\n%s", n.Name(), status, words, log)
		defect := status.Signal != "" || crashlog.IsRuntimeError(words) || strings.HasPrefix(words, "fatal error: ")
		deprived := r.caught != nil && !r.caught.OfClient() && s.memberAt(r.caught).Name() == n.Name()
		belated := len(s.hit) > 0 && finding.IsNetworkError(words)
		if err == nil && !defect && (deprived || belated) {
			s.excused = append(s.excused, exit)
		} else {
			r.fail(exit)
		}
		r.restart(ctx, n)
	}
}

// tailLines is how much of a log is searched for the cause of an exit.
const tailLines = 200

// lastWords returns why a node has exited, and that part of its log.
func lastWords(n *dist.Node) (words, log string) {
	f, err := os.Open(n.Log())
	if err != nil {
		return err.Error(), ""
	}
	defer f.Close()
	lines := crashlog.Tail(f, tailLines)
	cause := crashlog.Find(lines)
	return cmp.Or(cause.Message, crashlog.LastLine(lines)), strings.Join(lines[cause.From:cause.To], "\n")
}
