package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/fault"
)

// failpoints is the feature that sets the failpoints of a program's current process. They are reset for each new process.
type failpoints struct {
	passive
	node *Node

	// Only commands of the supervisor use these.
	addr  *network.Lease // where the program serves gofail's API; nil until a process needs it
	names []string       // all failpoints of the process; nil until first needed

	mu    sync.Mutex
	spec  program.Spec      // of the process
	terms map[string]string // the terms of the failpoints that are set, by name
	armed map[string]bool   // failpoints that were ever set to panic: a panic may be unwinding while its failpoint is turned off
	hits  map[string]int64  // by name, when the process was last asked
}

func (f *failpoints) prepare(_ context.Context, s *startup) (err error) {
	spec := s.program
	if spec == nil {
		return nil
	}
	if spec.Program.Failpoints {
		if spec.Gofail, err = f.address(); err != nil {
			return err
		}
	}
	f.names = nil
	f.mu.Lock()
	defer f.mu.Unlock()
	f.spec, f.terms, f.hits = *spec, make(map[string]string), make(map[string]int64)
	f.armed = make(map[string]bool)
	return nil
}

func (f *failpoints) do(ctx context.Context, s *supervisor.Supervisor, op lease.Op, r *lease.Reply) (bool, error) {
	switch p := f.process().Program; {
	case op.Fault.Kind != fault.Failpoint && op.Kind != lease.FailpointHits && op.Kind != lease.FailpointNames:
		return false, nil
	case p == nil:
		return true, errors.New("the node runs the test binary, and only programs have failpoints: let it run one with failpoints = true in its [program.NAME]")
	case !p.Failpoints:
		return true, fmt.Errorf("program %s was not started with failpoints enabled: add failpoints = true to [program.%[1]s]", p.Name)
	case op.Kind == lease.FailpointHits:
		r.Hits = f.count(ctx, s, op.Name)
		return true, nil
	case op.Kind == lease.FailpointNames:
		return true, s.TryDo(func(c *supervisor.Control) (err error) {
			r.Names, err = f.allNames(ctx, c)
			return err
		})
	}
	return true, s.Do(func(c *supervisor.Control) error { return f.set(ctx, c, op.Fault.Args.Name, op.Fault.Args.Terms) })
}

func (f *failpoints) taint() string {
	if f.list() == nil {
		return ""
	}
	return "a test had set failpoints" // they may have changed the process's state, or left a part of it asleep
}

func (f *failpoints) address() (string, error) {
	const port = "gofail"
	if f.addr == nil {
		settings := f.node.Request.Network
		alloc, err := f.node.Host.Allocator(settings)
		if err != nil {
			return "", err
		}
		if f.addr, err = alloc.Lease(1, []string{port}); err != nil {
			return "", engine.Unaddressed(clustererr.Prepare("find a free address for the failpoints of "+f.node.Name, "", err), settings.Range)
		}
	}
	addr := f.addr.Addr(0, port)
	if f.node.Site.Namespace != nil { // a namespace has no other address, but all its ports are free
		_, number, _ := net.SplitHostPort(addr)
		addr = net.JoinHostPort("127.0.0.1", number)
	}
	return addr, nil
}

func (f *failpoints) close() {
	if f.addr != nil {
		f.addr.Release()
	}
}

func (f *failpoints) process() *program.Spec {
	f.mu.Lock()
	defer f.mu.Unlock()
	return new(f.spec)
}

// list returns the failpoints that are set, as "beforeSave=panic".
func (f *failpoints) list() (all []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, terms := range f.terms {
		all = append(all, name+"="+terms)
	}
	slices.Sort(all)
	return all
}

// mayPanic returns the names of the failpoints that are set to panic or, if there are none, that ever were.
func (f *failpoints) mayPanic() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	var now, ever []string
	for _, name := range slices.Sorted(maps.Keys(f.armed)) {
		if ever = append(ever, name); strings.Contains(f.terms[name], "panic") {
			now = append(now, name)
		}
	}
	if now != nil {
		return now
	}
	return ever
}

// allNames returns all failpoints of the node's process; nil if the process cannot be asked.
func (f *failpoints) allNames(ctx context.Context, c *supervisor.Control) (_ []string, err error) {
	if p := c.Current(); f.names == nil && p.Running() && !p.Paused() {
		f.names, err = f.process().Failpoints(ctx)
	}
	return slices.Clone(f.names), err
}

// set sets a failpoint to the given terms. "off" or empty terms turn it off.
func (f *failpoints) set(ctx context.Context, c *supervisor.Control, name, terms string) error {
	op := "set failpoint " + name + " of " + f.node.Name
	p, err := c.Running(op)
	if err != nil {
		return err
	}
	if p.Paused() {
		return errors.New("the node is paused: resume it first")
	}
	names, err := f.allNames(ctx, c)
	if err == nil {
		name, err = program.FindFailpoint(name, names)
	}
	if err == nil {
		terms = cmp.Or(strings.TrimSpace(terms), "off")
		err = f.send(ctx, name, terms)
	}
	if err != nil {
		return c.Explain(ctx, op, err)
	}
	return nil
}

// send sets a failpoint, whose panic may come before the answer.
func (f *failpoints) send(ctx context.Context, name, terms string) error {
	if strings.Contains(terms, "panic") {
		f.mu.Lock()
		f.armed[name] = true
		f.mu.Unlock()
	}
	if err := f.process().SetFailpoint(ctx, name, terms); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.hits, name)
	if f.terms[name] = terms; terms == "off" {
		delete(f.terms, name)
	}
	return nil
}

// restore tries to switch all failpoints off, so that the process can stop. They still count as set.
func (f *failpoints) restore(ctx context.Context, p *supervisor.Process) {
	if !p.Running() {
		return
	}
	for _, point := range f.list() {
		name, _, _ := strings.Cut(point, "=")
		f.process().SetFailpoint(ctx, name, "off")
	}
}

// count returns how often the process has evaluated the terms that a failpoint has now, or
// lease.UnknownHits. If the failpoint has ended the process, the count is a lower bound.
func (f *failpoints) count(ctx context.Context, s *supervisor.Supervisor, name string) int64 {
	p := s.Current()
	f.mu.Lock()
	name, err := program.FindFailpoint(name, slices.Collect(maps.Keys(f.terms)))
	counts := f.hits
	last, counted := counts[name]
	f.mu.Unlock()
	switch {
	case err != nil, p.Paused() && !counted:
		return lease.UnknownHits
	case p.Paused():
		return last
	case p.Running():
		if hits, err := f.process().FailpointHits(ctx, name, f.node.Request.Flags.Has("-race")); err == nil {
			f.mu.Lock()
			defer f.mu.Unlock()
			counts[name] = hits
			return hits
		}
	}
	s.Settle(ctx)
	if e := p.Exit(); e != nil && e.FailpointPanic && slices.Equal(e.Failpoints, []string{name}) {
		return max(last, 1)
	}
	return lease.UnknownHits
}
