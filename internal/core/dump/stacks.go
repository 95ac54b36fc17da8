package dump

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/stack"
)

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
			name := stack.ShortName(g.frames[i].function)
			if strings.HasPrefix(name, "runtime.") {
				name = "dist" + name[strings.LastIndexByte(name, '.'):]
			}
			if strings.Contains(by.position, "/runtime/emit.go:") { // inlined: the place is not known
				places = append(places, name+" in "+stack.ShortName(by.function))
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
// first, and a cleanup. The first two are without their package: see plumbingName.
const (
	servingFrame = ".(*nodeSide).call"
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

// isWrapper reports whether a frame is of the table of functions, in this or an earlier release.
func (f frame) isWrapper() bool {
	return packageOf(f.function) == "github.com/distkit/dist/internal/node/functions" || strings.HasPrefix(f.plumbingName(), ".Func[...].")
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
	if i := slices.IndexFunc(frames, frame.isWrapper); i >= 0 {
		frames = frames[:i]
	}
	// Without any it is between two of our own lines.
	return frames, g.frames[end].plumbingName() == cleanupFrame, len(frames) > 0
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
			return Stuck{Function: stack.ShortName(f.function), At: f.position, State: g.state, Lock: true}, !isPlumbing(f.function)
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
