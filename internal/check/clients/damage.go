package clients

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/nodeset"
)

// A node with damaged files gets requests like any other node, and its answers are checked. It is just not required to answer.

func (d *Driver) isDamaged(n *dist.Node) bool { return d.faults.Harm(n.Name()) == fault.Damaged }

// intact returns the nodes whose files are not damaged.
func (d *Driver) intact(nodes []*dist.Node) []*dist.Node {
	return slices.DeleteFunc(slices.Clone(nodes), d.isDamaged)
}

// damaged returns the nodes whose files are damaged.
func (d *Driver) damaged(nodes []*dist.Node) []*dist.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *dist.Node) bool { return !d.isDamaged(n) })
}

// An unavailable is the error of a system that does not serve.
type unavailable struct{ error }

func (u unavailable) Unwrap() error { return u.error }

// late returns the error for a recovery step that has failed. timeout is nil if the step did not time out, in which case err
// may give the reason.
func late(timeout *eventually.Timeout, step string, err error) error {
	f := finding.Classify(finding.Assertion, err)
	if timeout != nil && f.Kind != finding.Violation && f.Kind != finding.Accident {
		detail := cmp.Or(timeout.Detail, f.Detail)
		f = timeout.Finding
		f.Detail = detail
	} else if f.Kind == finding.Assertion { // a node has exited during the wait, which a known crash explains
		f.Unanswered = finding.Since(finding.Now())
	}
	if f.Diagnosis == nil {
		f.Signature = cmp.Or(f.Signature, "liveness: "+step)
	}
	return unavailable{f.Mark(err)}
}

// excuse drops the error of an unavailable system if no majority of its nodes has intact files.
func (d *Driver) excuse(err error) error {
	d.t.Helper()
	damaged := d.damaged(d.nodes)
	if 2*len(damaged) < len(d.nodes) || !errors.As(err, new(unavailable)) {
		return err
	}
	capture.Notef(d.t, "dist: workload: liveness is not required, because the files of %s are damaged: %v", strings.Join(nodeset.Names(damaged), ", "), err)
	d.scope.Tally.Excuse(excuse.DamagedMajority.Once("", ""))
	d.mu.Lock()
	defer d.mu.Unlock()
	d.excused = true
	return nil
}

// A stateFunc asks a node for its applied position and the hash of its data.
type stateFunc func(context.Context, *dist.Node) (applied uint64, hash string, err error)

// tolerating wraps look for a comparison in which an intact node is queried first. A damaged node gets a grace period to reach
// the intact node's position. If it does not, or is down, it counts as agreeing.
func (d *Driver) tolerating(look stateFunc) stateFunc {
	var intactApplied uint64
	var intactHash string
	lagging := make(map[*dist.Node]bool)
	grace := min(d.WaitTimeout(), d.Liveness/2)
	deadline := time.Now().Add(grace)
	return func(ctx context.Context, n *dist.Node) (applied uint64, hash string, err error) {
		if !d.isDamaged(n) {
			intactApplied, intactHash, err = look(ctx, n)
			return intactApplied, intactHash, err
		}
		ctx, cancel := context.WithTimeout(ctx, grace/2)
		defer cancel()
		applied, hash, err = look(ctx, n)
		caughtUp := err == nil && applied == intactApplied
		if !caughtUp && (time.Now().After(deadline) || !n.Running()) {
			if !lagging[n] {
				lagging[n] = true
				d.scope.Tally.Excuse(excuse.DamagedNode.Once("", ""))
			}
			return intactApplied, intactHash, nil
		}
		return applied, hash, err
	}
}
