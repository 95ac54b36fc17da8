package lifecycle

import (
	"context"
	"errors"
	"slices"

	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/runtime/diagnostics"
)

// broken holds the assertions of the Antithesis SDK that a node has violated. The cluster's mutex guards it.
type broken struct {
	all      []antithesis.Assertion
	reported int // how many of them have been reported to a lease
}

// unreported returns the index of the first of a node's broken assertions that no lease has reported. A new lease is
// responsible for all from there on, including any broken during the start or between leases.
func (c *Cluster) unreported(n *node) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return n.broken.reported
}

// assertions adds to a report the assertions that a node has broken since a mark.
func (c *Cluster) assertions(ctx context.Context, n *node, since int, who string, r *lease.Report) {
	fresh, err := n.runner.Assertions(ctx)
	if err != nil {
		r.Notes = append(r.Notes, n.Name+": "+err.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range fresh {
		if is, held := a.Sometimes(); is && n.Request.Sometimes != nil {
			n.Request.Sometimes(a.String(), held)
		}
		if a.Broken() {
			n.broken.all = append(n.broken.all, a)
		}
	}
	n.broken.reported = len(n.broken.all)
	r.Problems = append(r.Problems, problemsOf(n.Name, who, n.broken.all[since:])...)
}

// problemsOf returns a problem for each message among the assertions that are broken.
func problemsOf(node, who string, all []antithesis.Assertion) (problems []lease.Problem) {
	for _, a := range all {
		if !a.Broken() || slices.ContainsFunc(problems, func(p lease.Problem) bool { return p.Diagnosis.Signature == a.Message }) {
			continue
		}
		d := diagnostics.Diagnose(diagnostics.Failure{
			Phase: diagnostics.PhaseCall, Code: diagnostics.NodeAssertion, Op: "trust the result of " + who, Node: node,
			Err: errors.New(a.Failure()), Details: a.Evidence(), Log: []string{},
		})
		d.Signature = a.Message
		problems = append(problems, lease.Problem{Node: node, Diagnosis: d, Fails: true})
	}
	return problems
}
