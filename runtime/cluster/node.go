package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/clock"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/volume"
	"github.com/distkit/dist/runtime/wire"
)

// tailLines is how many lines of a node's log an error has.
const tailLines = 40

// A node keeps its name, addresses, directory and log while processes come and go.
type node struct {
	c     *cluster
	group *group
	name  string
	index int    // in its group
	place int    // among all nodes of the cluster
	dir   string // for its data
	run   kind
	disk  *volume.Volume // nil if it has none of its own
	hurt  hurt
	clock atomic.Pointer[clock.Clock] // nil until the lease changes it

	// acting serialises what changes the process.
	acting  sync.Mutex
	gone    bool // its cluster has ended: nothing is started any more; under acting
	touched bool // somebody has done something to its process; under acting

	lives engine.Lives // those that have become ready

	mu       sync.Mutex
	log      string              // file with all that it prints
	coming   engine.Node         // the process that was started last, ready or not
	had      []engine.Node       // since the last lease began
	count    int                 // of its processes so far
	notes    []string            // see takeNotes
	problems map[*Hold][]Problem // of the leases that there are
	last     *[]Problem          // of a lease whose release is ending the cluster; nil otherwise
}

// A kind is what a node runs: a program, or the test binary. Other than in abandon and leave,
// the node's acting is held, or the node is only looked at.
type kind interface {
	// start starts a process, and returns when it is ready.
	start(ctx context.Context) (engine.Node, error)
	// health tries the process once.
	health(ctx context.Context, p engine.Node) error
	// stop has a process end as it should. It kills the process when that takes too long.
	stop(ctx context.Context, p engine.Node) error
	// kill ends the process at once.
	kill(p engine.Node) error
	// mayPause says why the process must not be paused; nil if it may be.
	mayPause() error
	// exit is how a process has ended, and reason why, if the test wanted it to.
	exit(p engine.Node, reason string) diagnostics.Exit
	// history is what happened to the process before this lease, for diagnoses.
	history() []string
	// abandon ends what a start that has failed has left.
	abandon(ctx context.Context)
	// leave gives back what the node had, when its cluster has ended.
	leave()
}

// location is where the node is, if that is its own.
func (n *node) location() location {
	at := location{host: n.c.place.network.Host(n.place), disk: n.disk, clock: n.clock.Load()}
	if link := n.c.attachment(n.place); link.traced {
		at.link = link
	}
	if n.c.place.away != nil {
		at.away = n.c.place.away.Away(n.place)
	}
	return at
}

// addr is the address by which others reach a port of the node; "" if it has no such port.
func (n *node) addr(port string) string {
	for _, p := range n.group.Ports { // those of other groups have addresses, too
		if p == port {
			return n.c.place.addr(n.place, port)
		}
	}
	return ""
}

// listen is the address that the node itself binds for a port.
func (n *node) listen(port string) string { return n.c.place.listen(n.place, port) }

func (n *node) logFile() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log
}

// spawned notes a process that may become the node's, and has not answered yet.
func (n *node) spawned(p engine.Node) {
	n.mu.Lock()
	n.coming, n.log = p, p.LogFile()
	n.mu.Unlock()
	if test := n.c.test.Load(); test != nil {
		n.c.logs.Follow(p.LogFile(), *test, n.name)
	}
}

// pid is that of the process there is, ready or not; 0 if there is none.
func (n *node) pid() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.coming == nil || !engine.Alive(n.coming) {
		return 0
	}
	return n.coming.PID()
}

// errNotStarted is about a node of a late group.
var errNotStarted = errors.New("the node has not been started: call Node.Restart")

// start starts a process, where none runs, and returns when it is ready.
func (n *node) start(ctx context.Context) error {
	n.acting.Lock()
	defer n.acting.Unlock()
	return n.startLocked(ctx)
}

func (n *node) startLocked(ctx context.Context) error {
	if n.gone {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterGone, Op: "start " + n.name, Node: n.name, Name: n.c.id,
			Err: errRetired,
		}}
	}
	if p := n.unheard(); p != nil {
		n.problem(n.unnoticed("stop "+n.name, p, "it was started again afterwards"))
	}
	if err := n.insertDisk(); err != nil {
		return err
	}
	if n.lives.Asked() == killedByTest {
		n.lives.Ended() // or each round of a schedule would list the children of a server as leaks
	}
	n.hurt.reset(n.disk, nil)
	earlier := n.newest()
	p, err := n.run.start(ctx)
	if err != nil {
		if crashed := n.crashedAtStart(earlier); crashed != nil {
			return crashed
		}
		if e, ok := errors.AsType[*engine.Error](err); ok && e.Node == "" {
			e.Node = n.name
		}
		return err
	}
	n.began(p)
	return n.checkClock(p)
}

// began makes a process the node's current one.
func (n *node) began(p engine.Node) {
	n.lives.Begin(p)
	n.hurt.begin(p)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.had, n.count = append(n.had, p), n.count+1
}

// end is stop for the last time.
func (n *node) end(ctx context.Context) {
	n.acting.Lock()
	defer n.acting.Unlock()
	if n.gone { // with its lease
		return
	}
	n.gone = true
	n.stopLocked(ctx, "stopped: its cluster has ended")
}

func (n *node) stopLocked(ctx context.Context, reason string) error {
	p, running := n.lives.Expect(reason)
	if !running {
		if p := n.unheard(); p != nil {
			n.problem(n.unnoticed("stop "+n.name, p, "afterwards it was "+reason))
		}
		return nil
	}
	return n.run.stop(ctx, p)
}

// resumeLocked has a process run on, whoever has stopped it: not all signals
// are ours, and whether it is stopped would cost more to find out.
func (n *node) resumeLocked() error {
	p, _ := n.lives.Now()
	n.lives.SetPaused(false)
	return p.Resume()
}

// unheard is the last process, if it has ended by itself and nobody knows, who does from then on.
func (n *node) unheard() engine.Node {
	n.explain()
	return n.lives.Unheard()
}

// asked is why the last process was to end; "" if it was not.
func (n *node) asked() string {
	n.explain()
	return n.lives.Asked()
}

// explain finds out whether the last process has ended by a failpoint, or may have ended for its
// disk.
func (n *node) explain() {
	if p, running := n.lives.Now(); !running {
		n.explainTrigger(p)
	}
	n.explainDisk()
	if r, ok := n.run.(*runsProgram); ok {
		r.explain()
	}
}

// restart is stop and start.
func (n *node) restart(ctx context.Context, reason string) error {
	n.acting.Lock()
	defer n.acting.Unlock()
	if err := n.stopLocked(ctx, reason); err != nil {
		return err
	}
	return n.startLocked(ctx)
}

// health tries the node once.
func (n *node) health(ctx context.Context) error {
	op := "ask " + n.name + " whether it is healthy"
	p, running := n.lives.Now()
	switch {
	case p == nil && n.group.Late: // and nobody has wanted it yet
		return nil
	case !running:
		if !n.acting.TryLock() {
			return fmt.Errorf("%s is being restarted", n.name)
		}
		defer n.acting.Unlock()
		if p, running = n.lives.Now(); !running {
			return n.lost(p, op, nil)
		}
	case n.lives.Paused():
		return fmt.Errorf("%s is paused", n.name)
	}
	err := n.run.health(ctx, p)
	if err != nil && !engine.Alive(p) {
		return n.lost(p, op, err)
	}
	return err
}

// lost is the error of what was asked of a process that has ended. cause, if not nil, is how
// that was noticed.
func (n *node) lost(p engine.Node, op string, cause error) error {
	if p == nil {
		return fmt.Errorf("%s: %w", op, errNotStarted)
	}
	reason := n.asked()
	if now, _ := n.lives.Now(); now != p {
		reason = "restarted by the test"
	}
	log := engine.LogTail(p)
	e := &LostError{Node: n.name, Op: op, Reason: reason, Exit: n.run.exit(p, reason), At: time.Now(), Log: log[max(0, len(log)-tailLines):]}
	if reason != "" {
		return e
	}
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Op: op, Node: n.name, Err: cause, Exit: &e.Exit, Log: log, PID: p.PID(),
		Path: n.logFile(), Details: n.run.history(),
	}
	if g := n.group; g != nil && g.Program != nil {
		f.Name = g.Program.Name
	}
	if errors.Is(cause, wire.ErrProtocol) {
		f.Code = diagnostics.NodeChannel
	}
	n.gather(&f)
	e.Diagnosis = diagnostics.Diagnose(f)
	return e
}

// heard notes that the holder of a lease knows of the end of a process, if it
// has ended. Of several who share the node the others do not, and for none of them
// is it over once another one has had the node started again.
func (n *node) heard() {
	if n.isShared() {
		if p := n.unheard(); p != nil {
			n.problem(n.unnoticed("use "+n.name, p))
		}
	}
	if p, running := n.lives.Now(); !running {
		n.lives.Tell(p)
	}
}

func (n *node) isShared() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.problems {
		if l.shared {
			return true
		}
	}
	return false
}

// killedByTest is the reason for the end of a node that the test has killed.
const killedByTest = "killed by the test"

// act is what the holder of a lease wants done.
func (n *node) act(ctx context.Context, a Action) error {
	n.acting.Lock()
	defer n.acting.Unlock()
	n.touched = true
	switch a {
	case Kill:
		return n.killLocked(killedByTest)
	case Stop:
		return n.stopLocked(ctx, "stopped by the test")
	case Restart:
		if err := n.stopLocked(ctx, "restarted by the test"); err != nil {
			return err
		}
		return n.startLocked(ctx)
	case Pause, Resume:
		return n.hold(a)
	case Replace:
		return n.replace(ctx)
	case Quiesce:
		return n.quiesce()
	case MarkDamaged:
		n.markDamaged()
		return nil
	}
	return fmt.Errorf("unknown action %q", a)
}

// hold pauses the node's process, or resumes it.
func (n *node) hold(a Action) error {
	op := string(a) + " " + n.name
	p, running := n.lives.Now()
	if !running {
		return n.lost(p, op, nil)
	}
	signal := p.Resume
	if a == Pause {
		if err := n.run.mayPause(); err != nil {
			return err
		}
		signal = p.Pause
	}
	err := signal()
	if errors.Is(err, os.ErrProcessDone) { // just now
		<-p.Done()
		return n.lost(p, op, nil)
	}
	if err == nil {
		n.lives.SetPaused(a == Pause)
	}
	return err
}

// state is what the node is doing.
func (n *node) state() State {
	s := State{}
	if r, ok := n.run.(*runsProgram); ok {
		s.As, s.Failpoints = r.other(), r.failpoints()
	}
	p, running := n.lives.Now()
	if p == nil {
		s.Reason = "it has not been started"
		return s
	}
	s.PID, s.Up, s.Paused, s.From = p.PID(), running, running && n.lives.Paused(), p.LogFrom()
	if !running {
		if s.Reason = n.asked(); s.Reason == "" {
			exit := p.Exit()
			s.Reason = exit.String()
		}
	}
	return s
}

func (n *node) info() NodeInfo {
	i := NodeInfo{Name: n.name, Index: n.index, Group: n.group.Name, Addr: make(map[string]string), Dir: n.dir, Log: n.logFile(), State: n.state()}
	if n.group.Program != nil {
		i.Program = n.group.Program.Name
		if image := n.group.Program.Image; image != "" {
			i.In = "a container of " + image
		}
	}
	if n.c.ask.Engine != "" {
		i.In = "a pod"
	}
	if i.In != "" {
		i.Dir = ""
	}
	for _, port := range n.group.Ports {
		i.Addr[port] = n.addr(port)
	}
	i.Used = len(n.run.history()) > 0
	return i
}

// take is the beginning of a lease: an end from now on is for its holder to
// see.
func (n *node) take(l *Hold) {
	p, running := n.lives.Now()
	n.hurt.reset(n.disk, p) // the faults of an earlier test excuse nothing
	if n.disk != nil {
		n.disk.ForgetCrashes()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.problems) == 0 && !running {
		n.lives.Tell(p)
	}
	n.problems[l] = nil
	n.had = []engine.Node{p}
}

// ended are the processes that the node has had since the last lease began, and that have ended.
func (n *node) ended() (all []Process) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.had {
		if p != nil && !engine.Alive(p) {
			all = append(all, Process{n.name, p.PID(), p.Exit()})
		}
	}
	return all
}

// unnoticed is that a process has ended by itself, and nobody knows.
func (n *node) unnoticed(op string, p engine.Node, since ...string) (f diagnostics.Failure, fails bool) {
	exit := p.Exit()
	fails = exit.Code != 0 || exit.Cause != "" || n.group.Program == nil
	if who := n.holders(); fails && who != "" {
		op = trust + who
	}
	return diagnostics.Failure{
		Phase: diagnostics.PhaseStop, Code: diagnostics.NodeExitUnnoticed, Op: op, Exit: &exit, PID: p.PID(),
		Details: append(n.run.history(), since...), Log: engine.LogTail(p),
	}, fails
}

// trust is what cannot be done with the test of a node that did not last.
const trust = "trust the result of "

// holders names those who have the node; "" if nobody does.
func (n *node) holders() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	var who []string
	for l := range n.problems {
		who = append(who, l.who)
	}
	slices.Sort(who)
	return strings.Join(who, ", ")
}

// raceExit is the status the race detector gives a process it found a race in.
const raceExit = 66

// settle is the end of a lease: what went wrong on the node that its holder did
// not see. mark is where its log was when the lease began.
func (n *node) settle(l *Hold, mark int64) []Problem {
	var found []Problem
	race := n.raced(mark)
	if n.isShared() {
		n.heard()
	} else if p := n.unheard(); p != nil && (race == nil || p.Exit().Code != raceExit) {
		found = append(found, n.diagnose(n.unnoticed("end "+n.name+" after "+l.who, p)))
	}
	if race != nil {
		f := diagnostics.Failure{Phase: diagnostics.PhaseCall, Code: diagnostics.NodeRace, Op: trust + l.who, Log: race}
		if p, running := n.lives.Now(); p != nil && !running {
			exit := p.Exit()
			f.Exit, f.PID = &exit, p.PID()
		}
		found = append(found, n.diagnose(f, true))
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	found = append(n.problems[l], found...)
	delete(n.problems, l)
	return found
}

// raced is what the race detector has written into the node's log since it had a size; nil if
// nothing.
func (n *node) raced(from int64) []string {
	if !n.c.ask.Flags.Has("-race") {
		return nil
	}
	return engine.RaceReport(n.logFile(), from)
}

// problem tells all who have the node of something that went wrong on it.
func (n *node) problem(f diagnostics.Failure, fails bool) { n.tell(n.diagnose(f, fails)) }

func (n *node) tell(p Problem) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l := range n.problems {
		n.problems[l] = append(n.problems[l], p)
	}
}

// gather measures what bears on a failure, if that was on this machine.
func (n *node) gather(f *diagnostics.Failure) {
	if n.location().away == nil {
		diagnostics.Gather(context.Background(), f)
	}
}

func (n *node) diagnose(f diagnostics.Failure, fails bool) Problem {
	f.Node = n.name
	if f.Name == "" && f.Exit != nil && f.Exit.Cause != "" { // only a program has a container
		f.Name = n.group.Program.Name
	}
	n.gather(&f)
	return Problem{Node: n.name, Diagnosis: diagnostics.Diagnose(f), Fails: fails}
}
