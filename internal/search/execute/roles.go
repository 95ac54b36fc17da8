package execute

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

const (
	// roleTimeout limits a call of a role's function, which may be asking a paused node.
	roleTimeout = 250 * time.Millisecond
	// fastPoll is the interval between checks of a role that triggers a step. A new leader's first round trips take hardly
	// longer. All other checks use slowPoll, because a check costs as much as three operations.
	fastPoll = 10 * time.Millisecond
	slowPoll = 30 * time.Millisecond
)

// A role tracks which node holds a Role. It calls Find only when a step asks.
type role struct {
	Role
	turn   // held during a call of Find
	seen   holders
	looked time.Time
}

// holders is the observed history of a role.
type holders struct {
	last, former string // "" before the first holder
	handovers    int    // a holder after a vacancy counts, even if it is the same node
	vacancy      error  // why there is no holder now; nil if there is one
}

// Vacancy returns an error if some role has never had a holder, so that its steps were skipped.
func (x *Executor) Vacancy() error {
	for _, name := range x.cluster.Roles {
		if h := x.roles[name].seen; h.last == "" && h.vacancy != nil {
			return fmt.Errorf("no node ever had the role %s: %w", name, h.vacancy)
		}
	}
	return nil
}

func (x *Executor) resolve(targets []faultplan.Target) []string {
	nodes := x.cluster.Resolve(targets, func(role string, former bool) string {
		switch sender, receiver := x.ends(x.messages.last.Load()); {
		case role == string(faultplan.Sender):
			return sender
		case role == string(faultplan.Receiver):
			return receiver
		case former:
			return x.holders(role).former
		}
		return x.holders(role).last
	})
	if slices.Contains(targets, faultplan.Dependencies) {
		nodes = slices.Compact(slices.Sorted(slices.Values(append(nodes, x.dependencies()...))))
	}
	if slices.Contains(targets, faultplan.Client) {
		nodes = append(nodes, fault.ClientName)
	}
	return nodes
}

// holders is like look, but waits for the role's first holder.
func (x *Executor) holders(role string) (h holders) {
	x.poll(x.paced(faultplan.WaitTimeout), slowPoll, func() bool {
		h = x.look(role)
		return h.last != ""
	})
	return h
}

// look returns the state of a role, which it refreshes if the state is older than fastPoll.
func (x *Executor) look(role string) holders {
	r := x.roles[role]
	r.lock()
	defer r.unlock()
	if time.Since(r.looked) < fastPoll || !x.own.enter(calling) {
		return r.seen
	}
	name, err := x.ask(r.Role)
	r.looked = time.Now()
	h := &r.seen
	if err == nil && (name != h.last || h.vacancy != nil) {
		h.handovers++
		x.Clients.Refill()
	}
	if err == nil && name != h.last {
		h.former, h.last = cmp.Or(h.last, name), name
	}
	h.vacancy = err
	return *h
}

// ask calls a role's function, and leaves x.own when the function returns.
func (x *Executor) ask(r Role) (string, error) {
	ctx, cancel := context.WithTimeout(x.ctx, roleTimeout)
	defer cancel()
	var holder string
	answered := make(chan error, 1)
	go unattended.Do(ctx, x.nodePanicked, func(ctx context.Context) {
		defer x.own.leave(calling)
		answered <- x.guard("the function of role "+r.Name, func() (err error) {
			holder, err = r.Find(ctx)
			return err
		})
	})
	select {
	case <-ctx.Done():
		return "", fmt.Errorf("its function did not return within %v", roleTimeout)
	case err := <-answered:
		if err == nil && x.members[holder] == nil {
			err = notATarget(holder)
		}
		return holder, err
	}
}

func notATarget(node string) error {
	return fmt.Errorf("%s is not one of the running nodes passed to Faults", node)
}
