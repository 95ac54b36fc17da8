package deadlock

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/failure/stack"
)

// Facts describe a test and its nodes during one epoch of its waits.
type Facts struct {
	Waits lease.Waits
	Test  []stack.Goroutine   // those that may belong to the test, the test's own first; see [OfTest]
	Nodes [][]stack.Goroutine // by index; nil for a program, and for a node that is frozen
	Code  *Code

	// Failed says that the test has failed already. It cannot be accused wrongly any more, so timers and background
	// goroutines, which nearly every real server has, get no benefit of the doubt.
	Failed bool
	// Traffic says that a request may yet reach an idle server: from a program, or from a link that has held it back.
	Traffic bool
}

// Deadlocked reports whether nobody can ever arrive at a barrier, or stop waiting there.
func (f Facts) Deadlocked() bool {
	w := f.Waits
	if len(w.Barriers) == 0 || w.Deadline || len(f.Test) == 0 || f.Test[0].Calls(parallel) {
		return false
	}
	// The counts of the hub and of the stacks differ while a request or its answer is under way.
	calls := 0
	for i, n := range w.Nodes {
		calls += n.Calls
		if !n.Frozen && (count(f.Nodes[i], isCalled) != n.Calls || count(f.Nodes[i], isAtBarrier) != n.Barriers) {
			return false
		}
	}
	if count(f.Test, isCalling) != calls || count(f.Test, isAtBarrier) != w.Test {
		return false
	}
	actors := f.actors()
	uses := f.Code.usedBy(actors)
	if !f.Failed && (uses.any("AfterFunc") || uses.any(contextAfterFunc) && uses.any(deadlineSetters...)) {
		return false
	}
	return !slices.ContainsFunc(actors, func(g stack.Goroutine) bool { return !f.isBlocked(g, uses) })
}

// actors returns the goroutines that could affect a barrier if they ran.
func (f Facts) actors() (actors []stack.Goroutine) {
	for _, g := range f.Test {
		if runsTestCode(g) || !f.Failed && mayAct(g) {
			actors = append(actors, g)
		}
	}
	for _, g := range slices.Concat(f.Nodes...) {
		if isCalled(g) || !f.Failed && mayAct(g) {
			actors = append(actors, g)
		}
	}
	return actors
}

// isBlocked reports whether only another actor can wake a goroutine.
func (f Facts) isBlocked(g stack.Goroutine, uses words) bool {
	if isAtBarrier(g) || isCalling(g) || g.In(awaitingPorts) && g.HasState("select") || g.HasState("select (no cases)") {
		return true
	}
	at := innermost(g, func(f stack.Frame) bool { return !f.IsRuntime() && f.Package() != "sync" })
	hasDeadlines := uses.any(deadlineSetters...)
	isStandard := !slices.ContainsFunc(g.Frames, func(f stack.Frame) bool { return !f.IsStandard() })
	switch {
	case at.Package() == "testing": // for a subtest or for its parent, unless it is about to get a slot of -parallel
		return g.HasState("chan receive") && !strings.HasSuffix(at.Function, ".waitParallel")
	case g.HasState("sync.WaitGroup"):
		return at.Is(callingAll) || f.Code.waitsForLocalGroup(innermost(g, isInTestFile))
	case g.HasState("IO wait"):
		isIdle := isStandard || strings.HasSuffix(at.Function, ".accept")
		return g.Calls("net/http.(*persistConn).readLoop") || isIdle && !f.Traffic && !hasDeadlines && !uses.any("exec")
	case g.HasState("chan receive", "select"):
		return isStandard || f.Code.waitsForLocalChannels(at, !hasDeadlines)
	}
	return g.Calls("os/signal.loop")
}

const (
	parallel   = "testing.(*T).Parallel"
	fuseModule = "github.com/hanwen/go-fuse/" // serves the nodes' disks
	sysModule  = "golang.org/x/sys/"
)

var deadlineSetters = []string{"WithTimeout", "WithTimeoutCause", "WithDeadline", "WithDeadlineCause", "SetDeadline"}

// Functions of dist in the test process.
const (
	callingAll  stack.Symbol = "call.each"
	calling     stack.Symbol = "control.(*Hub).send"
	barrierWait stack.Symbol = "control.(*barriers).wait"
	barrierTest stack.Symbol = "control.(*Hub).Barrier"
	requesting  stack.Symbol = "wire.(*Conn).CallLate"
)

// Functions of dist on a node.
const (
	called        stack.Symbol = "node.(*nodeSide).call"
	serving       stack.Symbol = "node.(*Lease).run"
	awaitingPorts stack.Symbol = "node.(*Lease).awaitReady"
	barrierNode   stack.Symbol = "node.(*Lease).meet"
)

// The packages of dist whose goroutines call nodes, inject faults or run the user's code. Its other goroutines only react.
const (
	distPackage     stack.Symbol = "dist"
	callPackage     stack.Symbol = "call"
	nemesisPackage  stack.Symbol = "nemesis"
	workloadPackage stack.Symbol = "workload"
	clientsPackage  stack.Symbol = "clients"
	historyPackage  stack.Symbol = "history"
	executePackage  stack.Symbol = "execute"
	crashPackage    stack.Symbol = "crash"
	exchangePackage stack.Symbol = "exchange"
)

var actingPackages = []stack.Symbol{
	distPackage, callPackage, nemesisPackage, workloadPackage, clientsPackage, historyPackage, executePackage, crashPackage, exchangePackage,
}

func isCalling(g stack.Goroutine) bool { return g.In(calling) && g.In(requesting) }
func isCalled(g stack.Goroutine) bool  { return g.In(called) || g.In(awaitingPorts) }

func isAtBarrier(g stack.Goroutine) bool {
	return g.In(barrierTest) && g.In(barrierWait) || g.In(barrierNode) && g.In(requesting)
}

func isInTestFile(f stack.Frame) bool { return strings.HasSuffix(f.File, "_test.go") }

// mainGoroutine runs TestMain, which waits for the tests or for the test's requests.
const mainGoroutine = "1"

func runsTestCode(g stack.Goroutine) bool {
	return g.ID != mainGoroutine && (isInTestFile(g.Creator) || slices.ContainsFunc(g.Frames, isInTestFile))
}

// mayAct reports false for the goroutines of dist's own machinery, and for those that a library starts when it is initialized.
func mayAct(g stack.Goroutine) bool {
	if g.ID == mainGoroutine {
		return false
	}
	frames := append(slices.Clip(g.Frames), g.Creator)
	acts := func(f stack.Frame) bool { return slices.ContainsFunc(actingPackages, f.Within) }
	if runsTestCode(g) || g.In(serving) || slices.ContainsFunc(frames, acts) {
		return true
	}
	isMachinery := slices.ContainsFunc(frames, stack.Frame.IsOwn) && !slices.ContainsFunc(g.Frames, isForeign) ||
		strings.HasPrefix(g.Creator.Function, fuseModule)
	isFromInit := strings.HasPrefix(g.Creator.Function, g.Creator.Package()+".init.")
	return !isMachinery && !isFromInit && !g.Creator.IsRuntime()
}

// isForeign reports whether a frame is neither dist's own, nor that of a library in which dist's goroutines block.
func isForeign(f stack.Frame) bool {
	return f.IsUser() && !f.IsStandard() && !strings.HasPrefix(f.Function, fuseModule) && !strings.HasPrefix(f.Function, sysModule)
}

// innermost returns the innermost frame that matches; the zero Frame if there is none.
func innermost(g stack.Goroutine, matches func(stack.Frame) bool) stack.Frame {
	if i := slices.IndexFunc(g.Frames, matches); i >= 0 {
		return g.Frames[i]
	}
	return stack.Frame{}
}

func count(all []stack.Goroutine, matches func(stack.Goroutine) bool) (n int) {
	for _, g := range all {
		if matches(g) {
			n++
		}
	}
	return n
}
