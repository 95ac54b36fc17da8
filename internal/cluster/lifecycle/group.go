package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/runner"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A group is the nodes of one kind. Either programs or binaries has their runners.
type group struct {
	lease.Group
	nodes    []*node
	programs []*runner.Program
	binaries []*runner.Binary
}

func (g *group) start(ctx context.Context) error {
	ctx, cancel := WithLimit(ctx, g.Start)
	defer cancel()
	if g.Program != nil {
		return g.allOrNone(ctx, func(ctx context.Context, i int) error { return g.nodes[i].supervisor.Begin(ctx) })
	}
	// Some nodes of the test binary may be enough for the test, so one that fails stops no other.
	errs := make([]error, len(g.nodes))
	var wg sync.WaitGroup
	for i, n := range g.nodes {
		wg.Go(func() { errs[i] = n.supervisor.Begin(ctx) })
	}
	wg.Wait()
	if err := fold(g.nodes, errs); err != nil {
		return &lease.Incomplete{Err: err, Missing: len(slices.DeleteFunc(errs, func(err error) bool { return err == nil }))}
	}
	return nil
}

// WithLimit is context.WithTimeout, but a timeout of 0 means none.
func WithLimit(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// inOrder calls f for all groups concurrently, except that a group waits until f has succeeded for the groups in its program's
// "after" setting. A failure of a program's group cancels the other groups.
func (c *Cluster) inOrder(ctx context.Context, f func(*group, context.Context) error) error {
	if len(c.groups) == 1 {
		return f(c.groups[0], ctx)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs := make([]error, len(c.groups))
	done := make([]chan struct{}, len(c.groups))
	for i := range done {
		done[i] = make(chan struct{})
	}
	for i, g := range c.groups {
		go func() {
			defer close(done[i])
			for _, first := range predecessors(c.Request.Groups, i) {
				if <-done[first]; errs[first] != nil {
					errs[i] = context.Canceled // so that the predecessor's error is reported
					return
				}
			}
			if errs[i] = f(g, ctx); errs[i] != nil && g.Program != nil {
				cancel()
			}
		}()
	}
	missing, complete := 0, true // complete: nothing has failed except nodes of the test binary
	for i := range c.groups {
		<-done[i]
		if e, ok := errors.AsType[*lease.Incomplete](errs[i]); ok {
			missing += e.Missing
		} else if errs[i] != nil && !errors.Is(errs[i], context.Canceled) {
			complete = false
		}
	}
	err := engine.Fold(errs, func(i int) string { return c.groups[i].Name })
	if complete && missing > 0 {
		return &lease.Incomplete{Missing: missing, Err: err}
	}
	return err
}

// predecessors returns the groups that must be ready before the group at index starts, according to its program's "after"
// setting. It skips groups that the cluster does not have.
func predecessors(groups []lease.Group, index int) (first []int) {
	if p := groups[index].Program; p != nil {
		for _, name := range p.After {
			if i := slices.IndexFunc(groups, func(g lease.Group) bool { return g.Name == name }); i >= 0 && i != index {
				first = append(first, i)
			}
		}
	}
	return first
}

// CheckOrder returns an error if groups wait for each other in a cycle. Call it before Place.
func CheckOrder(groups []lease.Group) error {
	acyclic := make([]bool, len(groups))
	var cycle func(path []string, i int) []string
	cycle = func(path []string, i int) []string {
		if at := slices.Index(path, groups[i].Name); at >= 0 {
			return append(path[at:], groups[i].Name)
		}
		for _, first := range predecessors(groups, i) {
			if !acyclic[first] {
				if found := cycle(append(path, groups[i].Name), first); found != nil {
					return found
				}
			}
		}
		acyclic[i] = true
		return nil
	}
	for i := range groups {
		if names := cycle(nil, i); names != nil {
			return &engine.Error{Failure: diagnostics.Failure{
				Phase: diagnostics.PhaseConfig, Op: "start the groups in order", Code: diagnostics.ConfigInvalid,
				Err: fmt.Errorf("the groups wait for each other, through `after` in their programs: %s", strings.Join(names, " after ")),
			}}
		}
	}
	return nil
}

// each calls f with the index of each node, all at once, and combines the errors.
func each(nodes []*node, f func(i int) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i := range nodes {
		wg.Go(func() { errs[i] = f(i) })
	}
	wg.Wait()
	return fold(nodes, errs)
}

// allOrNone is like each, but the first error cancels the other calls. The nodes of a program with in_turn get one call at a time.
func (g *group) allOrNone(ctx context.Context, f func(ctx context.Context, i int) error) error {
	if g.Program != nil && g.Program.InTurn {
		for i := range g.nodes {
			if err := f(ctx, i); err != nil {
				return fold(g.nodes[i:i+1], []error{err})
			}
		}
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return each(g.nodes, func(i int) error {
		err := f(ctx, i)
		if err != nil {
			cancel()
		}
		return err
	})
}

func fold(nodes []*node, errs []error) error {
	return engine.Fold(errs, func(i int) string { return nodes[i].Name })
}
