package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/text/plural"
)

// converge compares the nodes' states, if the adapter has them.
func (d *Driver) converge(up []*dist.Node) error {
	d.t.Helper()
	intact := d.intact(up)
	if len(up) < 2 || len(intact) == 0 || !d.replicas.Load() {
		return nil
	}
	type state struct {
		applied uint64
		hash    string
	}
	var failure string // the first error of State; the last may come from the end of the wait
	err := Converge(d.t, d.nodePanicked, d.Liveness, append(intact, d.damaged(up)...), d.tolerating(func(ctx context.Context, n *dist.Node) (uint64, string, error) {
		c := d.all[slices.Index(d.nodes, n)]
		if err := c.connect(ctx); err != nil {
			return 0, "", err
		}
		s, err := invoke(ctx, c, comparing, d.WaitTimeout(), func(ctx context.Context, adapter any) (s state, err error) {
			r, ok := adapter.(replica)
			if !ok {
				return s, fmt.Errorf("%T has no method State, unlike the adapters of other nodes", adapter)
			}
			s.applied, s.hash, err = r.State(ctx)
			return s, err
		})
		if err != nil {
			failure = cmp.Or(failure, brief(err))
			c.disconnect()
		}
		return s.applied, s.hash, err
	}))
	if err == nil {
		return nil
	}
	f := finding.Classify(finding.Unknown, err)
	if f.Refused = callKind(d.worked.Load())&comparing == 0 && allAnswers([]string{failure}); f.Refused {
		return f.Mark(fmt.Errorf("convergence: not checked: State never succeeded: %v", err))
	}
	return fmt.Errorf("convergence: %w", err)
}

// Converge is history.Agree for at least two nodes. It returns the failure, with its finding.
func Converge[At, State comparable](t testing.TB, panicked unattended.Reporter, limit time.Duration, nodes []*dist.Node, look func(context.Context, *dist.Node) (At, State, error)) error {
	t.Helper()
	began := time.Now()
	s := survey[At, State]{nodes: nodes, look: look, replicas: make([]check.Replica[At, State], len(nodes)), answered: make([]bool, len(nodes)), errs: make([]error, len(nodes))}
	var verdict check.Verdict
	var reason string
	timeout := eventually.Patiently(t, limit, func(ctx context.Context) bool {
		verdict, reason = s.await(unattended.With(ctx, panicked))
		return verdict != check.Unknown
	})
	switch verdict {
	case check.Valid:
		capture.Notef(t, "dist: history: %s converged in %v (at %v)", plural.Of(len(nodes), "node"), time.Since(began).Round(10*time.Microsecond), s.replicas[0].At)
		return nil
	case check.Invalid:
		return finding.Anomaly("convergence", "replicas differ").Mark(fmt.Errorf("nodes at the same position have different state:%s", &s))
	}
	timeout.Identity = finding.Anomaly("convergence", "timeout").Identity
	timeout.Detail = finding.Detail("reason", reason)
	return timeout.Mark(fmt.Errorf("%s within %s:%s", reason, timeout.Within, &s))
}

// await polls the nodes until they agree, they certainly differ, or ctx is done.
func (s *survey[At, State]) await(ctx context.Context) (_ check.Verdict, reason string) {
	const pause = 10 * time.Millisecond // between two polls
	var suspect []check.Replica[At, State]
	for began := time.Now(); ; {
		fresh := s.poll(ctx, began)
		verdict, reason := check.Converged(s.replicas)
		pollFailed := slices.ContainsFunc(s.errs, func(err error) bool { return err != nil })
		staleAgreement := !fresh && verdict == check.Valid
		if pollFailed || staleAgreement {
			verdict, reason = check.Unknown, "nodes could not be compared"
		}
		// A node may have advanced between reading its position and reading its state, so a single poll does not prove a
		// difference.
		diverged := verdict == check.Invalid && slices.Equal(s.replicas, suspect)
		if verdict == check.Valid || diverged || ctx.Err() != nil {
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

// A survey holds the latest answer of each node.
type survey[At, State comparable] struct {
	nodes    []*dist.Node
	look     func(context.Context, *dist.Node) (At, State, error)
	replicas []check.Replica[At, State]
	answered []bool  // whether each node has ever answered
	errs     []error // since the last answer
}

// poll queries the nodes one by one, and reports whether all answered. If the deadline passes during a query, that is not held
// against the node, unless the query used a large part of the time since began.
func (s *survey[At, State]) poll(ctx context.Context, began time.Time) (all bool) {
	deadline, _ := ctx.Deadline()
	all = true
	for i, n := range s.nodes {
		left := time.Until(deadline)
		at, state, err := s.look(ctx, n)
		all = all && err == nil
		switch first := !s.answered[i] && s.errs[i] == nil; {
		case err == nil:
			s.replicas[i] = check.Replica[At, State]{At: at, State: state}
			s.answered[i] = true
			s.errs[i] = nil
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
