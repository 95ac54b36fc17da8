package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/manager/allowance"
	"github.com/distkit/dist/runtime/wire"
)

// Binary is what nodes that run the test binary need besides what all nodes need. They are
// never another process's.
type Binary struct {
	Used     bool          // nodes will do that earlier tests have had
	Reuse    bool          // later tests may have the nodes, if they are clean
	Stop     time.Duration // how long a node may take to stop, for its diagnosis
	CoverDir string        // where nodes write coverage; "": they do not
	Debug    Debug         // what is to be debugged

	// Say, if not nil, puts what a node says into the test's log.
	Say func(node string, w Words) error
}

// A runsBinary is the kind of nodes that run the test binary.
type runsBinary struct {
	n     *node
	next  *spare // has been taken for the next start; nil: a new process
	from  *spare // that has become the node
	clean bool   // another lease may have the process

	spoiled atomic.Bool // nothing can show any more that the process is clean

	// Under n.mu.
	debugger engine.Node            // that has been attached to the process; nil if none has
	pending  map[*Pending]struct{}  // calls in progress
	failed   *failure               // see lastFailure
	values   map[string]chan []byte // see emitted
}

// takeSpares takes processes of the test binary for a cluster.
func (k *Keeper) takeSpares(a *Ask, room *allowance.Grant) []*spare {
	if n := a.Spares(); n > 0 {
		return k.Spares.take(n, a.Binary.Used, a.binaryStart(), room)
	}
	return nil
}

// binaryStart is how long a node of the test binary may take to start.
func (a *Ask) binaryStart() time.Duration {
	for _, g := range a.Groups {
		if g.Program == nil {
			return g.Start
		}
	}
	return 0
}

// examineTime is the greatest difference between two deadlines that people would not
// notice: that of a lease, and that of the start of a node.
const examineTime = 100 * time.Millisecond

// isReady reports whether the next start only has to tell a process who it is.
func (b *runsBinary) isReady() bool {
	return b.next != nil && b.next.isReady() && b.n.location() == location{} && !b.debugged()
}

func (b *runsBinary) start(ctx context.Context) (engine.Node, error) {
	n := b.n
	spares, at := n.c.spares(), n.location()
	s := b.next
	b.next = nil
	if s != nil && at != (location{}) {
		spares.giveBack(s)
		s = nil
	}
	if s == nil {
		s = spares.replace(n.group.Start, at, n.logFile())
	}
	err := b.become(ctx, s)
	if err != nil && s.isReady() && s.err == nil && ctx.Err() == nil {
		// It was ready, but has died since. A new one may work.
		spares.giveBack(s)
		s = spares.replace(n.group.Start, at, "")
		err = b.become(ctx, s)
	}
	b.recordStart(s, err)
	if err != nil {
		spares.giveBack(s)
		return nil, err
	}
	if n.count > 0 && b.debugged() {
		if err := b.debug(ctx, s.process); err != nil {
			spares.giveBack(s)
			return nil, err
		}
	}
	b.from = s
	return s.process, nil
}

// become makes a process this node, by telling it who it is. A process that is still starting
// reads that first. One that is ready reads it with the test's first call.
func (b *runsBinary) become(ctx context.Context, s *spare) error {
	n := b.n
	late := func() error {
		if time.Until(s.until) < examineTime {
			select { // the node's own time is up, too: the engine finds out why
			case <-s.ready:
				if s.err != nil {
					return s.err
				}
			case <-time.After(2 * time.Second):
			}
		}
		return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node", Err: ctx.Err(), Log: engine.Tail(n.logFile(), engine.LogLines)}}
	}
	select {
	case <-s.spawned:
	case <-ctx.Done():
		return late()
	}
	if s.process == nil {
		return s.err
	}
	n.spawned(s.process)
	body, err := wire.Marshal(b.identity())
	if err != nil {
		return err
	}
	if conn := s.process.Conn(); s.isReady() {
		err = conn.TellFirst(ctx, MethodAssign, body)
	} else {
		err = conn.Tell(MethodAssign, body)
	}
	select {
	case <-s.ready:
	case <-ctx.Done():
		return late()
	}
	if s.err != nil {
		return s.err
	}
	if err == nil && b.debugged() { // the node lets debuggers in when it knows its identity
		_, err = s.process.Conn().Call(ctx, MethodPing, nil)
	}
	if err != nil && ctx.Err() != nil {
		return late()
	}
	if err != nil {
		f := diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Op: "start a node", Err: err, Log: engine.LogTail(s.process)}
		if errors.Is(err, wire.ErrClosed) {
			<-s.process.Done()
			exit := s.process.Exit()
			f.Exit = &exit
		}
		return &engine.Error{Failure: f}
	}
	s.inbox.node.Store(b)
	return nil
}

func (b *runsBinary) identity() Identity {
	n, c := b.n, b.n.c
	id := Identity{
		Cluster: c.id, Name: n.name, Index: n.index, GroupIdentity: n.group.identity(), Dir: n.dir, Test: c.ask.Test, Debug: b.debugged(),
		Life: n.count, Listen: make(map[string]string), Baseline: c.ask.Binary.Reuse,
	}
	for _, port := range n.group.Ports {
		id.Listen[port] = n.listen(port)
	}
	if n.group.Name != "" {
		for _, g := range c.groups {
			id.Groups = append(id.Groups, g.identity())
		}
	}
	return id
}

// identity is what nodes are told of the group.
func (g *group) identity() GroupIdentity {
	id := GroupIdentity{Group: g.Name, Size: g.Nodes, Addrs: make(map[string][]string)}
	for _, port := range g.Ports {
		id.Addrs[port] = g.addrs(port)
	}
	return id
}

func (b *runsBinary) health(ctx context.Context, p engine.Node) error {
	_, err := p.Conn().Call(ctx, MethodPing, nil)
	if errors.Is(err, wire.ErrClosed) {
		return b.cut(ctx, p, "ask "+b.n.name+" whether it is healthy", err)
	}
	return err
}

// cut is the error of whoever has lost the control channel of a process.
func (b *runsBinary) cut(ctx context.Context, p engine.Node, op string, cause error) error {
	select {
	case <-p.Done():
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(2 * time.Second):
		// The process lives but cannot hear us any more. It is of no use, and only a
		// signal can end it.
		p.Kill()
	}
	return b.n.lost(p, op, cause)
}

func (b *runsBinary) kill(p engine.Node) error {
	b.undebug() // a killed process is gone only when its debugger has noticed
	if b.n.c.ask.Binary.CoverDir != "" {
		b.exitNow(p)
	}
	return p.Kill()
}

// exitTime bounds the wait for a node that is asked to exit rather than killed.
const exitTime = 2 * time.Second

// exitNow makes a process exit at once, because a killed process writes no coverage.
// No deferred function and no cleanup runs. To all others it looks as if the process
// had been killed a few milliseconds later. If the process does not react, the
// caller has to kill it.
func (b *runsBinary) exitNow(p engine.Node) {
	if b.n.lives.Paused() || !engine.Alive(p) {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), exitTime)
	defer cancel()
	if _, err := p.Conn().Call(ctx, MethodExit, nil); ctx.Err() != nil || err == nil {
		return
	}
	select {
	case <-p.Done():
	case <-ctx.Done():
	}
}

// exit returns SIGKILL for a process that exitNow has ended, as without coverage.
func (b *runsBinary) exit(p engine.Node, reason string) diagnostics.Exit {
	exit := p.Exit()
	if reason == killedByTest && exit.Code == ExitKilled && b.n.c.ask.Binary.CoverDir != "" {
		return diagnostics.Exit{Code: -1, Signal: "killed"}
	}
	return exit
}

func (b *runsBinary) mayPause() error {
	if b.debugged() {
		return errors.New("the node is being debugged: pause it with the debugger")
	}
	return nil
}

// history says which tests had the process before this one. One of them may be the reason
// why the process ended: a clean node can still have a timer that nobody sees.
func (b *runsBinary) history() []string {
	if b.from == nil || len(b.from.served) == 0 {
		return nil
	}
	return []string{"the node had served earlier tests: " + strings.Join(b.from.served, ", ")}
}

// lookTime is how long after its deadline the end of a process may still be noticed:
// perhaps this process, and not the node, was stopped (^Z) or slow.
const lookTime = 2 * time.Second

// stop asks the process to end, and kills it if it does not. Errors of the node's
// cleanups, and a bad exit status, are noted as problems of the test. At the end of the lease
// it is also found out why a process did not end.
func (b *runsBinary) stop(ctx context.Context, p engine.Node) error {
	n := b.n
	if n.lives.Paused() {
		n.resumeLocked()
	}
	body, unanswered := p.Conn().Call(ctx, MethodStop, nil)
	if unanswered == nil {
		if report, err := wire.Unmarshal[EndReport](body); err == nil {
			b.reportErrors(&report)
		}
		p.Conn().Close() // until then a node with running calls waits for them
	}
	defer b.undebug()
	select {
	case <-p.Done():
	case <-ctx.Done():
		b.undebug()
		select {
		case <-p.Done():
		case <-time.After(lookTime):
			err := fmt.Errorf("it did not exit in time and was killed: %w", ctx.Err())
			if n.gone {
				b.noteHung(p, err)
			}
			p.Kill()
			return err
		}
	}
	exit := p.Exit()
	switch {
	case n.excused(p):
	case n.lives.Told() && !crashed(p, p.LogFrom(), ""), exit.Code == raceExit && n.raced(0) != nil: // it has been told, or is going to be
	case exit.Signal != "" && n.raced(0) == nil:
		// The test did not kill the process. Either it had ended just before it was asked to
		// end, or a cleanup did that.
		n.problem(n.unnoticed(b.ending(), p))
	case exit.Code > 0:
		n.problem(diagnostics.Failure{Phase: diagnostics.PhaseCall, Op: b.ending(), Exit: &exit, PID: p.PID(), Details: b.history(), Log: engine.LogTail(p)}, true)
	case exit.Code == 0 && unanswered != nil && ctx.Err() == nil:
		n.problem(n.unnoticed(b.ending(), p, "dist asked the node to stop, but it exited before all its cleanups had run"))
	}
	return nil
}

// ending names the end of the node, for diagnoses.
func (b *runsBinary) ending() string { return "end " + b.n.name + " after " + b.n.c.ask.Test }

// reportErrors notes cleanups that panicked.
func (b *runsBinary) reportErrors(r *EndReport) {
	for _, text := range r.Errors {
		b.n.problem(diagnostics.Failure{
			Phase: diagnostics.PhaseStop, Code: diagnostics.NodePanic, Op: b.ending(), Err: errors.New(text), Log: engine.Tail(b.n.logFile(), engine.LogLines),
		}, true)
	}
}

// mayStay reports whether another lease may have the process, if it is clean.
func (b *runsBinary) mayStay() bool {
	return b.n.c.ask.Binary.Reuse && b.n.location() == location{}
}

// retire ends the lease on the node. It reports whether the process could not be kept,
// though it should have been.
func (b *runsBinary) retire(ctx context.Context, keep bool) (replaced bool) {
	n := b.n
	n.acting.Lock()
	defer n.acting.Unlock()
	n.gone = true
	if keep && b.reset(ctx) {
		b.clean = true
		return false
	}
	n.stopLocked(ctx, "stopped: its lease has ended")
	b.undebug()
	return keep && b.from != nil
}

// reset ends the lease on a node that should serve again, and reports whether the node is
// clean enough for that.
func (b *runsBinary) reset(ctx context.Context) bool {
	n := b.n
	p, running := n.lives.Now()
	if n.touched || b.spoiled.Load() || !running {
		return false
	}
	body, err := p.Conn().Call(ctx, MethodReset, nil)
	if err != nil {
		return false
	}
	report, err := wire.Unmarshal[EndReport](body)
	if err != nil {
		return false
	}
	b.reportErrors(&report)
	if report.Clean() { // but a call may still be on its way to the node
		n.mu.Lock()
		for c := range b.pending {
			report.Goroutines = append(report.Goroutines, c.Op+": the test did not wait for this call")
		}
		n.mu.Unlock()
	}
	left := func(code diagnostics.Code, what []string) {
		if len(what) > 0 {
			n.problem(diagnostics.Failure{
				Phase: diagnostics.PhaseStop, Code: code, Op: "use " + n.name + " again after " + n.c.ask.Test,
				Details: what, PID: p.PID(), Log: []string{}, // the log does not help here
			}, false)
		}
	}
	left(diagnostics.LeftGoroutine, report.Goroutines)
	left(diagnostics.LeftListener, report.Listeners)
	left(diagnostics.LeftChild, report.Children)
	return report.Clean() && n.raced(0) == nil // its exit status says so, too, as long as somebody listens
}

func (b *runsBinary) abandon(context.Context) {
	for _, s := range []*spare{b.next, b.from} {
		if s != nil {
			b.n.c.spares().giveBack(s)
		}
	}
	b.n.lives.Expect("its cluster did not start")
	b.next, b.from = nil, nil
}

// servedMost is how many of the last tests are remembered that have had a process.
const servedMost = 3

func (b *runsBinary) leave() {
	log := b.n.logFile()
	switch {
	case b.clean:
		os.Truncate(log, 0) // the log of the next test begins here
		s := b.from
		s.served = append(s.served[max(0, len(s.served)-servedMost+1):len(s.served):len(s.served)], b.n.c.ask.Test)
		b.n.c.spares().giveBack(s)
	case b.from != nil:
		os.Remove(log)
	}
}
