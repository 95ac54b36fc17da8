package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/network"
	"github.com/distkit/dist/runtime/program"
)

// failpoints are what the program of a node is told to fail at. They end with the process.
type failpoints struct {
	addrs *network.Lease // of the address at which programs are told; nil until one needs it; under acting
	names []string       // of those that the process has; nil until somebody wants one; under acting

	// These are under n.mu.
	addr string            // of the present program; "" if it has no failpoints
	set  map[string]string // from names to terms
	hits map[string]int64  // by name, when the process was last asked
}

// gofail is what the address of a node for failpoints is leased for. Nobody else sees it.
const gofail = "gofail"

// beginFailpoints prepares a process, which has no failpoints set.
func (r *runsProgram) beginFailpoints() error {
	addr := ""
	if r.spec().Program.Failpoints {
		if r.points.addrs == nil {
			network := r.n.c.ask.Network
			alloc, err := r.n.c.k.allocator(network)
			if err != nil {
				return err
			}
			if r.points.addrs, err = alloc.Lease(1, []string{gofail}); err != nil {
				return engine.Unaddressed(prepareError("find a free address for the failpoints of "+r.n.name, "", err), network.Range)
			}
		}
		addr = r.points.addrs.Addr(0, gofail)
		if r.own.Host != nil { // its network has none of the other addresses, and all ports
			_, port, _ := net.SplitHostPort(addr)
			addr = net.JoinHostPort("127.0.0.1", port)
		}
	}
	r.points.names = nil
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	r.points.addr, r.points.set, r.points.hits = addr, nil, make(map[string]int64)
	return nil
}

// failpoint has a failpoint of the node do what the terms say; "off", or none, end it.
func (n *node) failpoint(ctx context.Context, name, terms string) error {
	terms = cmp.Or(strings.TrimSpace(terms), "off")
	n.acting.Lock()
	defer n.acting.Unlock()
	r, ok := n.run.(*runsProgram)
	if !ok {
		return errors.New("the node runs the test binary, and only programs have failpoints: let it run one with failpoints = true in its [program.NAME]")
	}
	spec := r.spec()
	if !spec.Program.Failpoints {
		return fmt.Errorf("program %s was not started for that: add failpoints = true to [program.%[1]s]", spec.Program.Name)
	}
	op := "set failpoint " + name + " of " + n.name
	p, running := n.lives.Now()
	switch {
	case !running:
		return n.lost(p, op, nil)
	case n.lives.Paused():
		return errors.New("the node is paused: resume it first")
	}
	var err error
	if r.points.names == nil {
		r.points.names, err = spec.Failpoints(ctx)
	}
	known := ""
	if err == nil {
		known, err = program.FindFailpoint(name, r.points.names)
	}
	if err == nil {
		before := r.setPoint(known, terms) // first: a panic may come before the answer
		if err = spec.SetFailpoint(ctx, known, terms); err != nil {
			r.setPoint(known, before)
		}
	}
	if err != nil {
		n.witness(ctx)
		if !engine.Alive(p) {
			return n.lost(p, op, err)
		}
	}
	return err
}

func (r *runsProgram) setPoint(name, terms string) (before string) {
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	before = r.points.set[name]
	delete(r.points.hits, name)
	switch {
	case terms == "" || terms == "off":
		delete(r.points.set, name)
	case r.points.set == nil:
		r.points.set = map[string]string{name: terms}
	default:
		r.points.set[name] = terms
	}
	return before
}

// failpoints are those that are set, as "beforeSave=panic".
func (r *runsProgram) failpoints() (all []string) {
	r.n.mu.Lock()
	defer r.n.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.points.set)) {
		all = append(all, name+"="+r.points.set[name])
	}
	return all
}

// explain finds out whether the last process has ended by a panic that a failpoint was to make.
// That is an end as the test wanted it.
func (r *runsProgram) explain() {
	p, running := r.n.lives.Now()
	if p == nil || running || r.n.lives.Asked() != "" {
		return
	}
	if by := r.endedByFailpoint(p); by != "" {
		r.n.lives.Explain(p, by)
	}
}

// panicking returns the failpoints that are set to panic.
func (r *runsProgram) panicking() (names []string) {
	for _, point := range r.failpoints() {
		if name, terms, _ := strings.Cut(point, "="); strings.Contains(terms, "panic") {
			names = append(names, name)
		}
	}
	return names
}

// endedByFailpoint says which failpoints may have ended a process that has ended; "" if none has.
func (r *runsProgram) endedByFailpoint(p engine.Node) string {
	panics := r.panicking()
	if panics == nil || !program.EndedByFailpoint(p) {
		return ""
	}
	return "ended by failpoint " + strings.Join(panics, " or ")
}

// endFailpoints stops a process that has failpoints set: one that only has them ended may go on
// sleeping in one, or have been changed by it. They are ended first, so that it can stop.
func (r *runsProgram) endFailpoints(ctx context.Context) error {
	spec := r.spec()
	for _, point := range r.failpoints() {
		name, _, _ := strings.Cut(point, "=")
		spec.SetFailpoint(ctx, name, "off") // if that fails, it is killed after its grace
	}
	return r.n.stopLocked(ctx, "stopped: a test had set failpoints")
}

const unknownHits = -1

// FailpointHits returns how often a node's process has evaluated the terms that a failpoint has
// now; -1 if that is not known. A process that has ended cannot be asked: if the failpoint has
// ended it, the count is a lower bound.
func (l *Hold) FailpointHits(ctx context.Context, node int, name string) int64 {
	release, err := l.hold(node)
	if err != nil {
		return unknownHits
	}
	defer release()
	n := l.nodes[node]
	r, ok := n.run.(*runsProgram)
	if !ok {
		return unknownHits
	}
	n.mu.Lock()
	name, err = program.FindFailpoint(name, slices.Collect(maps.Keys(r.points.set)))
	counts := r.points.hits
	last, asked := counts[name]
	n.mu.Unlock()
	p, running := n.lives.Now()
	switch {
	case err != nil:
		return unknownHits
	case n.lives.Paused():
		if asked {
			return last
		}
	case running:
		spec := r.spec()
		if hits, err := spec.FailpointHits(ctx, name, n.c.ask.Flags.Has("-race")); err == nil {
			n.mu.Lock()
			defer n.mu.Unlock()
			counts[name] = hits
			return hits
		}
	}
	n.witness(ctx)
	if !engine.Alive(p) && slices.Equal(r.panicking(), []string{name}) && program.EndedByFailpoint(p) {
		return max(last, 1)
	}
	return unknownHits
}

// FailpointNames returns the failpoints of a node's program; nil if it has none, or cannot be asked now.
func (l *Hold) FailpointNames(ctx context.Context, node int) []string {
	release, err := l.hold(node)
	if err != nil {
		return nil
	}
	defer release()
	n := l.nodes[node]
	r, ok := n.run.(*runsProgram)
	if !ok || !n.acting.TryLock() {
		return nil
	}
	defer n.acting.Unlock()
	spec := r.spec()
	if _, running := n.lives.Now(); r.points.names == nil && spec.Program.Failpoints && running && !n.lives.Paused() {
		r.points.names, _ = spec.Failpoints(ctx)
	}
	return slices.Clone(r.points.names)
}
