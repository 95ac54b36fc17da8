package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/unattended"
)

// Agree checks convergence: it fails the test unless all nodes reach the same state. look returns a
// node's position, such as its last applied index, and its state or a hash of it. Nodes at the same
// position must have the same state. Agree waits up to limit for lagging nodes, or four times as
// long on an overloaded machine, so stop all writes first. It may be called in a cleanup.
//
// With fewer than two nodes, or if look returns only zero values, there is nothing to check and the
// test fails. If nodes have no position, use struct{} for At; a zero state is then accepted.
func Agree[At, State comparable](t testing.TB, limit time.Duration, nodes []*dist.Node, look func(context.Context, *dist.Node) (At, State, error)) {
	t.Helper()
	if !slices.ContainsFunc(nodes, func(n *dist.Node) bool { return n != nodes[0] }) {
		failf(t, mistake, "history: Agree: not checked: nothing to compare with %s: pass at least two different nodes", plural.Of(min(len(nodes), 1), "node"))
		return
	}
	began := time.Now()
	var panicked panics
	defer panicked.report(t)

	s := survey[At, State]{nodes: nodes, look: look, replicas: make([]check.Replica[At, State], len(nodes)), answered: make([]bool, len(nodes)), errs: make([]error, len(nodes))}
	var verdict check.Verdict
	var reason string
	timeout := eventually.Patiently(t, limit, func(ctx context.Context) bool {
		verdict, reason = s.await(unattended.With(ctx, panicked.add))
		return verdict != check.Unknown
	})
	switch verdict {
	case check.Valid:
		note(t, began, plural.Of(len(nodes), "node")+" converged", fmt.Sprintf("at %v", s.replicas[0].At))
	case check.Invalid:
		failf(t, finding.Anomaly("convergence", "replicas differ"), "history: nodes at the same position have different state:%s", &s)
	default:
		timeout.Identity = finding.Anomaly("convergence", "timeout").Identity
		timeout.Detail = finding.Detail("reason", reason)
		failf(t, timeout.Finding, "history: %s within %s:%s", reason, timeout.Within, &s)
	}
}

// await looks at the nodes until they agree, they differ for certain, or ctx ends.
func (s *survey[At, State]) await(ctx context.Context) (_ check.Verdict, reason string) {
	const pause = 10 * time.Millisecond // between two looks
	var suspect []check.Replica[At, State]
	for began := time.Now(); ; {
		fresh := s.poll(ctx, began)
		verdict, reason := check.Converged(s.replicas)
		if slices.ContainsFunc(s.errs, func(err error) bool { return err != nil }) || !fresh && verdict == check.Valid {
			verdict, reason = check.Unknown, "nodes could not be compared"
		}
		// A node may have gone on between its two answers, so one look proves nothing.
		if verdict == check.Valid || verdict == check.Invalid && slices.Equal(s.replicas, suspect) || ctx.Err() != nil {
			return verdict, reason
		}
		suspect = nil
		if verdict == check.Invalid {
			suspect = slices.Clone(s.replicas)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// A survey is what each node said last.
type survey[At, State comparable] struct {
	nodes    []*dist.Node
	look     func(context.Context, *dist.Node) (At, State, error)
	replicas []check.Replica[At, State]
	answered []bool  // ever
	errs     []error // since the last answer
}

// poll asks the nodes one by one, and reports whether all answered. That the time runs out during a
// look says nothing about that node, unless it has used a good part of the time since began.
func (s *survey[At, State]) poll(ctx context.Context, began time.Time) (all bool) {
	deadline, _ := ctx.Deadline()
	all = true
	for i, n := range s.nodes {
		left := time.Until(deadline)
		at, state, err := s.look(ctx, n)
		all = all && err == nil
		switch first := !s.answered[i] && s.errs[i] == nil; {
		case err == nil:
			s.replicas[i], s.answered[i], s.errs[i] = check.Replica[At, State]{At: at, State: state}, true, nil
		case time.Now().Before(deadline):
			s.errs[i] = err
		case left > 0 && (first || left > deadline.Sub(began)/2):
			s.errs[i] = fmt.Errorf("no response for %v: %w", left.Round(time.Millisecond), err)
		case first:
			s.errs[i] = errNotAsked
		}
	}
	return all
}

var errNotAsked = errors.New("no time was left to query it")

func (s *survey[At, State]) String() string {
	var b strings.Builder
	for i, n := range s.nodes {
		b.WriteString("\n  " + n.Name())
		separator := ": "
		if s.answered[i] {
			fmt.Fprintf(&b, " at %v: %+v", s.replicas[i].At, s.replicas[i].State)
			separator = "; then: "
		}
		if s.errs[i] != nil {
			b.WriteString(separator + s.errs[i].Error())
		}
	}
	return b.String()
}
