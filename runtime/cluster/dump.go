package cluster

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
)

// A Dump says what a node was doing when it was asked. If the node did not answer,
// the Dump has what else is known.
type Dump struct {
	Node    string
	PID     int       // 0 for a node that is no process of ours
	Pending []Pending // calls that have not returned, the oldest first
	Stacks  string    // of all of the node's goroutines, as the Go runtime prints them; "" if it gave none
	Silent  string    // why it gave none: "paused by the test"
	Log     []string  // last lines, where there are no stacks
}

// Lines say where the node is, for people: a line for the node and one for each
// call that it is running. The stacks are not in it.
func (d *Dump) Lines() []string {
	return d.lines(time.Now())
}

func (d *Dump) lines(now time.Time) []string {
	head := d.Node
	if d.PID > 0 {
		head += fmt.Sprintf(" (pid %d)", d.PID)
	}
	if d.Silent != "" {
		head += " " + d.Silent
	} else {
		head += " answers"
	}
	var lines []string
	for _, p := range d.Pending {
		lines = append(lines, fmt.Sprintf("    %s has not returned for %v", p.Op, now.Sub(p.Since).Round(time.Millisecond)))
	}
	for _, s := range d.Stuck() {
		lines = append(lines, "    "+s.String())
	}
	switch {
	case len(lines) > 0:
		head += ":"
	case d.Stacks != "":
		head += "; no call is running on it"
	}
	for _, line := range d.Log {
		lines = append(lines, "    | "+line)
	}
	return append([]string{head}, lines...)
}

// A goroutine is one of a dump's, its innermost frame first.
type goroutine struct {
	state  string // "chan receive, 2 minutes"
	frames []frame
}

type frame struct{ function, position string }

// parseStacks reads what runtime.Stack and a fatal signal print.
func parseStacks(text string) []goroutine {
	var gs []goroutine
	for block := range strings.SplitSeq(text, "\n\n") {
		// What a fatal signal says comes before the first one.
		if i := strings.Index(block, "goroutine "); i > 0 && block[i-1] == '\n' {
			block = block[i:]
		}
		head, rest, _ := strings.Cut(strings.TrimLeft(block, "\n"), "\n")
		_, state, ok := strings.Cut(head, "[")
		if !strings.HasPrefix(head, "goroutine ") || !ok {
			continue
		}
		state, _, _ = strings.Cut(state, "]") // since Go 1.27, pprof labels may follow
		g := goroutine{state: state}
		lines := strings.Split(rest, "\n")
		for i := 0; i+1 < len(lines) && !strings.HasPrefix(lines[i], "created by "); i += 2 {
			at, _, _ := strings.Cut(strings.TrimSpace(lines[i+1]), " +0x")
			function := lines[i]
			if i := strings.LastIndexByte(function, '('); i > 0 { // its arguments
				function = function[:i]
			}
			g.frames = append(g.frames, frame{function, at})
		}
		gs = append(gs, g)
	}
	return gs
}

// own are the packages that tests call.
var own = []string{"github.com/distkit/dist", moduleFrame, "github.com/distkit/dist/nemesis", "github.com/distkit/dist/history"}

// Waits says where a test process waits in dist, by its stacks: "dist.(*Node).Wait at crash_test.go:28".
func Waits(stacks string) (places []string) {
	for _, g := range parseStacks(stacks) {
		for i := range len(g.frames) - 1 {
			by := g.frames[i+1]
			if !slices.Contains(own, packageOf(g.frames[i].function)) || isPlumbing(by.function) || slices.Contains(own, packageOf(by.function)) {
				continue
			}
			name := shortName(g.frames[i].function)
			if strings.HasPrefix(name, "runtime.") {
				name = "dist" + name[strings.LastIndexByte(name, '.'):]
			}
			if strings.Contains(by.position, "/runtime/emit.go:") { // inlined: the place is not known
				places = append(places, name+" in "+shortName(by.function))
			} else if name != "dist.Main" && (strings.Contains(by.position, "_test.go:") || !isStandard(packageOf(by.function))) {
				places = append(places, name+" at "+by.position)
			}
			break
		}
	}
	return places
}

// IsCalled reports whether a function has not returned, by the stacks of its process.
func IsCalled(stacks, function string) bool {
	return slices.ContainsFunc(parseStacks(stacks), func(g goroutine) bool {
		return slices.ContainsFunc(g.frames, func(f frame) bool { return f.function == function })
	})
}

// These frames of dist enclose a function that the test has called, the outermost
// first, and a cleanup. The first three are without their package: see plumbingName.
const (
	servingFrame = ".(*nodeSide).call"
	wrapperFrame = ".Func[...]."
	cleanupFrame = ".protect"
	moduleFrame  = "github.com/distkit/dist/runtime"

	// A function that ends by runtime.Goexit is on the stack of what answers for it.
	answeringFrame = "github.com/distkit/dist/runtime/wire.(*Conn).serve.func"
)

// isPlumbing reports whether a function or package is part of dist's runtime.
func isPlumbing(name string) bool {
	return strings.HasPrefix(name, moduleFrame) || strings.HasPrefix(name, "github.com/distkit/dist/internal/")
}

// plumbingName returns the frame's function without its package, or "" if it is not part of
// dist's runtime.
func (f frame) plumbingName() string {
	if !isPlumbing(f.function) {
		return ""
	}
	return strings.TrimPrefix(f.function, packageOf(f.function))
}

// called returns the part of a goroutine's stack that belongs to the test: to a function
// that the test has called, or to a cleanup.
func (g *goroutine) called() (frames []frame, cleanup, ok bool) {
	end := slices.IndexFunc(g.frames, func(f frame) bool { return f.plumbingName() == servingFrame || f.plumbingName() == cleanupFrame })
	if end < 0 {
		return nil, false, false
	}
	frames = g.frames[:end]
	if slices.ContainsFunc(frames, func(f frame) bool { return strings.HasPrefix(f.function, answeringFrame) }) {
		return nil, false, false
	}
	if i := slices.IndexFunc(frames, func(f frame) bool { return strings.HasPrefix(f.plumbingName(), wrapperFrame) }); i >= 0 {
		frames = frames[:i]
	}
	// Without any it is between two of our own lines.
	return frames, g.frames[end].plumbingName() == cleanupFrame, len(frames) > 0
}

// A Stuck is a place at which a node is: in a function that the test has called and that has not
// returned, in a cleanup, or anywhere where it waits for a lock.
type Stuck struct {
	Function string // "raft.startReplica"; "a cleanup"
	In       string // the function that it is in, if that is another one
	At       string // file:line
	State    string // "chan receive, 2 minutes"
	Lock     bool   // it waits for a lock, and need not be part of a call
}

func (s Stuck) String() string {
	if s.Lock {
		return fmt.Sprintf("%s waits for a lock at %s [%s]", s.Function, s.At, s.State)
	}
	line := fmt.Sprintf("%s is at %s [%s]", s.Function, s.At, s.State)
	if s.In != "" {
		line += ", in " + s.In
	}
	return line
}

// Stuck says where the node is: in calls first.
func (d *Dump) Stuck() []Stuck {
	all := parseStacks(d.Stacks)
	var calls, locks []Stuck
	for _, g := range all {
		frames, cleanup, ok := g.called()
		if !ok {
			if s, ok := g.locked(); ok {
				locks = append(locks, s)
			}
			continue
		}
		called := frames[len(frames)-1]
		at := called
		for _, f := range frames {
			if pkg := packageOf(f.function); pkg == packageOf(called.function) || !isStandard(pkg) && !isPlumbing(pkg) {
				at = f
				break
			}
		}
		s := Stuck{Function: shortName(called.function), At: at.position, State: g.state}
		if cleanup {
			s.Function = "a cleanup"
		}
		if at != called {
			s.In = shortName(at.function)
		}
		calls = append(calls, s)
	}
	return append(calls, locks...)
}

// locked says where a goroutine waits for a sync.Mutex or sync.RWMutex: at the innermost frame that
// is not of the standard library.
func (g *goroutine) locked() (Stuck, bool) {
	if !strings.HasPrefix(g.state, "sync.Mutex") && !strings.HasPrefix(g.state, "sync.RWMutex") || len(g.frames) == 0 {
		return Stuck{}, false
	}
	library, _, _ := strings.Cut(g.frames[0].position, "/sync/")
	library, _, _ = strings.Cut(library, "/runtime/")
	library, _, _ = strings.Cut(library, "/internal/")
	for _, f := range g.frames {
		if !strings.HasPrefix(f.position, library+"/") {
			return Stuck{Function: shortName(f.function), At: f.position, State: g.state, Lock: true}, !isPlumbing(f.function)
		}
	}
	return Stuck{}, false
}

// packageOf is the import path in a function's symbol: "example.com/p" of
// "example.com/p.(*T).M".
func packageOf(function string) string {
	name, _, _ := strings.Cut(function, "[")
	name, _, _ = strings.Cut(name, "(")
	slash := strings.LastIndexByte(name, '/') + 1
	pkg, _, _ := strings.Cut(name[slash:], ".")
	return name[:slash] + pkg
}

// isStandard reports whether a package is in the standard library: only there, an
// import path does not begin with the name of a host.
func isStandard(pkg string) bool {
	first, _, _ := strings.Cut(pkg, "/")
	return !strings.Contains(first, ".")
}

func shortName(function string) string {
	i := strings.LastIndexByte(function, '/')
	if j := strings.IndexByte(function, '('); j >= 0 && j < i {
		i = strings.LastIndexByte(function[:j], '/')
	}
	return function[i+1:]
}

// Dump asks a node what it is doing. If a node of the test binary has not answered when ctx
// ends, it gets SIGQUIT: it prints its goroutines and ends. quit is how long it may take for
// that. With quit = 0 no node gets SIGQUIT. A program is not asked to print its goroutines: not
// every program survives that.
func (l *Hold) Dump(ctx context.Context, node int, quit time.Duration) Dump {
	n := l.nodes[node]
	b, ok := n.run.(*runsBinary)
	if !ok {
		return DumpOf(l.info.Nodes[node], n.state())
	}
	p, _ := n.lives.Now()
	if p == nil {
		return Dump{Node: n.name, Silent: "has not been started"}
	}
	d := Dump{Node: n.name, PID: p.PID()}
	n.mu.Lock()
	for c := range b.pending {
		d.Pending = append(d.Pending, *c)
	}
	n.mu.Unlock()
	slices.SortFunc(d.Pending, func(a, b Pending) int { return cmp.Or(a.Since.Compare(b.Since), strings.Compare(a.Op, b.Op)) })
	switch {
	case !engine.Alive(p):
		exit := p.Exit()
		d.Silent = fmt.Sprintf("has exited (%v)", &exit)
	case n.lives.Paused():
		d.Silent = "was paused by the test and is not responding" // and a signal would wait for its end
	default:
		b.ask(ctx, p, quit, &d)
	}
	if d.Stacks == "" {
		d.Log = engine.Tail(n.logFile(), shownLines)
	}
	return d
}

// shownLines is how many lines of a log are shown beside other things.
const shownLines = 20

// DumpOf is the Dump of a node that is not asked: it runs a program.
func DumpOf(n NodeInfo, s State) Dump {
	d := Dump{Node: n.Name, PID: s.PID, Log: engine.Tail(n.Log, shownLines)}
	program := cmp.Or(s.As, n.Program)
	d.Silent = "runs " + program + " (" + filepath.Base(n.Log) + ")"
	if !s.Up {
		d.Silent = "has exited; it ran " + program
	}
	return d
}

// ask asks a process what its goroutines do: over the control channel or, if there is
// no answer and quit is not 0, by SIGQUIT.
func (b *runsBinary) ask(ctx context.Context, p engine.Node, quit time.Duration, d *Dump) {
	stacks, err := p.Conn().Call(ctx, MethodStacks, nil)
	if err == nil {
		d.Stacks = string(stacks)
		return
	}
	d.Silent = "is not responding"
	if !engine.Alive(p) {
		exit := p.Exit()
		d.Silent = fmt.Sprintf("has exited (%v)", &exit)
		return
	}
	f := diagnostics.Failure{Code: diagnostics.NodeHung, PID: p.PID()}
	diagnostics.Gather(context.Background(), &f)
	if info := f.Facts.Process; info != nil {
		d.Silent += fmt.Sprintf(" (%s, %d threads, %v of processor time)", info.State, info.Threads, info.CPU)
		if info.Stopped {
			return // a signal would wait
		}
	}
	if quit <= 0 {
		return
	}
	b.spoiled.Store(true)
	if !b.n.lives.ExpectOf(p, "ended by SIGQUIT, because it was not responding") {
		return // it has been restarted, or has ended
	}
	before := engine.LogSize(b.n.logFile())
	if err := p.Interrupt("SIGQUIT"); err != nil {
		return
	}
	select {
	case <-p.Done():
	case <-time.After(quit):
		return
	}
	if d.Stacks = readFrom(b.n.logFile(), before); d.Stacks != "" {
		d.Silent += "; dist got its stacks by SIGQUIT"
	}
}

// QuitTime is how long a node that does not answer may take to print its goroutines.
const QuitTime = 500 * time.Millisecond

// readFrom returns what a node has printed since its log had a size.
func readFrom(file string, from int64) string {
	const most = 16 << 20
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, from, most))
	if err != nil {
		return ""
	}
	return string(b)
}

// noteHung notes as a problem that a process has not stopped, with what it was doing. The process
// is about to be killed, and the evidence with it.
func (b *runsBinary) noteHung(p engine.Node, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), QuitTime)
	defer cancel()
	f := diagnostics.Failure{
		Phase: diagnostics.PhaseStop, Code: diagnostics.NodeHung, Op: b.ending(), Err: fmt.Errorf("stop %s: %w", b.n.name, err),
		PID: p.PID(), Limit: b.n.c.ask.Binary.Stop,
	}
	diagnostics.Gather(context.Background(), &f)
	d := Dump{Node: b.n.name, PID: p.PID()}
	b.ask(ctx, p, QuitTime, &d)
	f.Details = d.Lines()
	if stuck := d.Stuck(); len(stuck) > 0 {
		f.Doing = stuck[0].String()
	}
	f.Log = engine.LogTail(p)
	told := b.n.diagnose(f, true)
	told.Stacks = d.Stacks
	b.n.tell(told)
}
