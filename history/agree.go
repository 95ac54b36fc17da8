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

// Agree fails the test unless all nodes come to the same state. look returns how far a node is, for
// example the index of the last entry that it has applied, and a state or its hash. Nodes that are
// equally far must have the same state. Agree waits up to limit for those that are behind, so
// nobody should write meanwhile. It may be called in a cleanup.
//
// There is nothing to check, and the test fails, with fewer than two nodes, or if look returns only
// zero values. For nodes that have no position, let At be struct{}: a zero state then counts.
func Agree[At, State comparable](t testing.TB, limit time.Duration, nodes []*dist.Node, look func(context.Context, *dist.Node) (At, State, error)) {
	t.Helper()
	if !slices.ContainsFunc(nodes, func(n *dist.Node) bool { return n != nodes[0] }) {
		failf(t, mistake, "history: Agree: not checked: nothing to compare with %s: pass at least two different nodes", plural.Of(min(len(nodes), 1), "node"))
		return
	}
	began := time.Now()
	ctx, cancel := eventually.Context(t, limit)
	defer cancel()
	var panicked panics
	defer panicked.report(t)
	ctx = unattended.With(ctx, panicked.add)

	s := survey[At, State]{nodes: nodes, look: look, replicas: make([]check.Replica[At, State], len(nodes)), answered: make([]bool, len(nodes)), errs: make([]error, len(nodes))}
	var suspect []check.Replica[At, State]
	still := standstill{since: began}
	for {
		before := slices.Clone(s.replicas)
		fresh := s.poll(ctx, began)
		if still.looks++; ctx.Err() == nil && (!fresh || !slices.Equal(before, s.replicas)) {
			still = standstill{since: time.Now()}
		}
		verdict, reason := check.Converged(s.replicas)
		if slices.ContainsFunc(s.errs, func(err error) bool { return err != nil }) || !fresh && verdict == check.Valid {
			verdict, reason = check.Unknown, "nodes could not be compared"
		}
		switch {
		case verdict == check.Valid:
			note(t, began, plural.Of(len(nodes), "node")+" converged", fmt.Sprintf("at %v", s.replicas[0].At))
			return
		// A node may have gone on between its two answers, so one look proves nothing.
		case verdict == check.Invalid && (slices.Equal(s.replicas, suspect) || ctx.Err() != nil):
			failf(t, finding.Finding{Kind: finding.Violation, Signature: "convergence: replicas differ"}, "history: nodes at the same position have different state:%s", &s)
			return
		case ctx.Err() != nil:
			f := finding.Finding{Kind: finding.Timeout, Signature: "convergence: timeout"}
			if still.proves(limit, time.Since(still.since)) {
				f.Kind = finding.Violation
			}
			failf(t, f, "history: %s within %v:%s", reason, context.Cause(ctx), &s)
			return
		}
		suspect = nil
		if verdict == check.Invalid {
			suspect = slices.Clone(s.replicas)
		}
		select {
		case <-time.After(lookPause):
		case <-ctx.Done():
		}
	}
}

// lookPause is between two looks at the nodes.
const lookPause = 10 * time.Millisecond

// A standstill is a time in which all nodes have answered each look, and none has moved.
type standstill struct {
	since time.Time
	looks int
}

// proves reports whether it shows that a replica is stuck, and not that the machine is busy: it has lasted
// for most of a long wait, and the nodes have answered promptly. A search would drop a mere timeout
// unless its plan repeats it at once, which that of a rare bug does not.
func (s standstill) proves(limit, lasted time.Duration) bool {
	return lasted >= max(5*time.Second, limit*2/3) && s.looks >= int(lasted/(100*time.Millisecond))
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
