package inject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/clock"
)

// clocks executes the ops on a node's clock.
type clocks struct {
	lease Lease

	mu      sync.Mutex
	touched map[int]bool // by node
}

// settingOf returns the combined setting of a node's active ops: steps add up, and rates multiply.
func settingOf(ops []fault.Op) (s clock.Setting, err error) {
	for _, op := range ops {
		if op.Kind == fault.ClockRate {
			s.Rate = cmp.Or(s.Rate, 1) * op.Args.Factor
			continue
		}
		sum := s.Offset + op.Args.Step
		if sum < s.Offset != (op.Args.Step < 0) {
			return s, clock.ErrRange
		}
		s.Offset = sum
	}
	if err := fault.CheckClockRate(cmp.Or(s.Rate, 1)); err != nil {
		return s, fmt.Errorf("combined with the node's other clock rates: %w", err)
	}
	return s, nil
}

func (k *clocks) Execute(ctx context.Context, c fault.Change) (r fault.Result, err error) {
	node := c.Node()
	s, err := settingOf(c.After.On(fault.Clock, node))
	if err != nil {
		return r, failed(c, err)
	}
	k.mu.Lock()
	touched := k.touched[node]
	k.mu.Unlock()
	if c.Op.IsRepair() && !touched { // this works on every system, and leaves the node fit for reuse
		return r, nil
	}
	before, err := k.lease.clock(ctx, clock.Request{Node: node, Set: &s})
	if err == nil || before.Started > 0 {
		k.mu.Lock()
		k.touched[node] = true
		k.mu.Unlock()
	}
	if err != nil {
		return r, failed(c, err)
	}
	r.Count = func() int64 {
		now, err := k.lease.clock(context.Background(), clock.Request{Node: node})
		if err != nil {
			return fault.Unknown
		}
		if c.Op.Kind == fault.ClockRate {
			return now.GoRunning + now.GoExited - before.GoExited
		}
		return now.Started - before.Exited
	}
	if c.Op.Kind == fault.ClockRate && !c.Op.IsRepair() && before.NotGo != nil {
		r.Detail = withoutRate(before.NotGo)
	}
	if !c.Op.IsRepair() {
		r.Limits = []string{clockLimits}
		if c.Op.Kind == fault.ClockRate {
			r.Limits = append(r.Limits, rateLimits)
		}
		if before.AllCalls != "" {
			r.Limits = append(r.Limits, "a clock fault slows down every system call of a node in which "+before.AllCalls)
		}
	}
	state, _ := k.lease.Look(node)
	r.PID = state.PID
	return r, nil
}

// The times that stay on the machine's clock. docs/reference/clocks.md describes the consequences.
const (
	clockLimits = "a clock fault does not move file timestamps (mtime), packet timestamps, io_uring timeouts, the times in /proc, " +
		"or a timerfd or POSIX timer that is already armed"
	rateLimits = "a clock rate does not apply to programs that are not written in Go, or to durations that a program passes to the kernel itself " +
		"(nanosleep, poll, socket timeouts, timer intervals)"
)

// withoutRate lists the processes of a node that a rate does not apply to.
type withoutRate []string

func (w withoutRate) String() string {
	const most = 5
	names := strings.Join(w[:min(len(w), most)], ", ")
	if len(w) > most {
		names += fmt.Sprintf(" and %d more", len(w)-most)
	}
	return "the clock rate applies only to Go programs, not to " + names
}

// Close heals the clocks, so that the nodes shut down in real time.
func (k *clocks) Close() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	var errs []error
	for _, node := range slices.Sorted(maps.Keys(k.touched)) {
		name := k.lease.Info.Nodes[node].Name
		status, _ := k.lease.clock(context.Background(), clock.Request{Node: node, Set: new(clock.Setting)}) // the process is replaced in any case
		if status.Bypassed != "" {
			errs = append(errs, fault.Ineffective(fmt.Errorf("a process of %s bypassed its clock fault: %s", name, status.Bypassed)))
		}
	}
	return errors.Join(errs...)
}

// probeClock returns an error if an op cannot work on a node's clock.
func (l Lease) probeClock(ctx context.Context, e fault.Entry) error {
	s, err := settingOf([]fault.Op{e.Op})
	if err == nil {
		_, err = l.clock(ctx, clock.Request{Node: e.Targets[0].From, Check: &s})
	}
	return err
}

func (l Lease) clock(ctx context.Context, r clock.Request) (clock.Status, error) {
	reply, err := l.Do(ctx, lease.Op{Kind: lease.Clock, Node: r.Node, Clock: r})
	return reply.Clock, err
}
