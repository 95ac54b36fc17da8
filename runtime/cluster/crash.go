package cluster

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
)

// fatalSignals are those that a process brings upon itself.
var fatalSignals = map[string]syscall.Signal{
	"SIGABRT": syscall.SIGABRT, "SIGBUS": syscall.SIGBUS, "SIGFPE": syscall.SIGFPE,
	"SIGILL": syscall.SIGILL, "SIGSEGV": syscall.SIGSEGV, "SIGTRAP": syscall.SIGTRAP,
}

// panicReport matches what the runtimes of Go and Rust print before they abort a process.
var panicReport = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?m)^(panic|fatal error|SIG(?:ABRT|BUS|FPE|ILL|SEGV|TRAP)): (?s:.*)^goroutine \d+ |^thread 'main'.* panicked at `)
})

// crashed reports whether a process that was told to stop has died of a panic or a fatal signal.
// mark is the size of its log at that time. An exit status alone is no crash: many correct
// servers exit with 1 or 143.
func crashed(p engine.Node, mark int64, stopSignal string) bool {
	exit := p.Exit()
	for name, sig := range fatalSignals {
		if exit.Signal == sig.String() || exit.Code == 128+int(sig) { // the latter from a shell
			return name != stopSignal
		}
	}
	if exit.Code == 0 {
		return false
	}
	log := strings.Join(engine.TailFrom(p.LogFile(), mark, engine.LogLines), "\n")
	if m := panicReport().FindStringSubmatch(log); m != nil {
		return stopSignal == "" || m[1] != stopSignal
	}
	// The report may have begun before the signal, or be longer than the tail.
	return exit.Code == 2 && stopSignal != "SIGQUIT" && engine.LastPanic(p) != ""
}

// crashedAtStop fails the tests that have the node. Between tests it fails the run.
func (n *node) crashedAtStop(p engine.Node) {
	exit := p.Exit()
	problem := n.diagnose(diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Op: "stop " + n.name, Name: n.group.Program.Name, Exit: &exit, PID: p.PID(), Path: n.logFile(),
		Details: []string{"it crashed after it had been sent its stop signal"}, Log: engine.LogTail(p),
	}, true)
	n.tell(problem)
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case len(n.problems) > 0:
	case n.last != nil:
		*n.last = append(*n.last, problem)
	default:
		n.c.k.crash.CompareAndSwap(nil, &problem)
		after := ""
		if test := n.c.test.Load(); test != nil && *test != "" {
			after = " after " + *test
		}
		fmt.Fprintf(os.Stderr, "dist: %s of cluster %s crashed when it was stopped%s\n", n.name, n.c.id, after)
	}
}

// Crash returns the first crash of a program that was told to stop while no test had it, or the
// first teardown that hung then, or nil. Ask after Close, which stops the last of them.
func (k *Keeper) Crash() *Problem { return k.crash.Load() }

// giveBackWatching is giveBack. If that ends the cluster, it returns the crashes of its programs.
func (l *Hold) giveBackWatching(ctx context.Context, keep bool) []Problem {
	crashes := make([][]Problem, len(l.nodes))
	for i, n := range l.nodes {
		n.mu.Lock()
		n.last = &crashes[i]
		n.mu.Unlock()
	}
	l.giveBack(ctx, keep)
	for i, n := range l.nodes {
		n.mu.Lock()
		if n.last == &crashes[i] {
			n.last = nil
		}
		n.mu.Unlock()
	}
	return slices.Concat(crashes...)
}

// killLocked kills the node's process. One that did not die of that was exiting by itself
// already, which the kill does not excuse.
func (n *node) killLocked(reason string) error {
	p, running := n.lives.Expect(reason)
	if !running {
		return nil
	}
	if err := n.run.kill(p); err != nil {
		return err
	}
	if exit := n.run.exit(p, killedByTest); exit.Signal != syscall.SIGKILL.String() && !n.excused(p) {
		n.problem(n.unnoticed("kill "+n.name, p, "it was already exiting when it was "+reason))
	}
	return nil
}
