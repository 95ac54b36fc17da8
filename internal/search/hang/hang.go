// Package hang says what goroutines wait for, given their stacks.
package hang

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/nodeset"
)

// These are the maximum numbers of places that are shown for each node, and for the test's process, which may have a whole cluster.
const (
	maxWaits       = 4
	maxWaitsOfTest = 8
)

// A wait is a place in the user's code at which goroutines are blocked.
type wait struct {
	text string
	rank int // the index in waitKinds
}

// waitKinds has the states of goroutines, the most suspicious first. Healthy servers always have some in the last ones.
var waitKinds = []struct {
	states []string
	verb   string
}{
	{[]string{"sync.Mutex", "sync.RWMutex"}, "waits for a lock"},
	{[]string{"chan send"}, "waits to send on a channel"},
	{[]string{"sync.WaitGroup"}, "waits for a WaitGroup"},
	{[]string{"sync.Cond"}, "waits for a Cond"},
	{[]string{"chan receive"}, "waits to receive from a channel"},
	{[]string{"syscall"}, "waits in a system call"},
	{[]string{"select"}, "waits in a select"},
	{[]string{"IO wait"}, "waits for I/O"},
	{[]string{"sleep"}, "sleeps"},
	{[]string{""}, "runs"},
}

func rankOf(g stack.Goroutine) (rank int) {
	for !g.HasState(waitKinds[rank].states...) {
		rank++
	}
	return rank
}

// waitOf reports false for a goroutine that has none of the user's code.
func waitOf(g stack.Goroutine) (wait, bool) {
	frames := stack.OfUser(g.Frames)
	// A node of the test binary is dist's code below the user's TestMain.
	if len(frames) == 0 || g.In(nodeMain) {
		return wait{}, false
	}
	rank := rankOf(g)
	f, verb := frames[0], waitKinds[rank].verb
	if g.In(nodeBarrier) {
		verb = "waits for a barrier"
	}
	return wait{fmt.Sprintf("%s %s at %s", stack.DisplayName(f.Function), verb, f.Place()), rank}, true
}

// bubbleRoot is the function that waits for a bubble. The test goes on in another goroutine.
const bubbleRoot = "testing/synctest.Test"

const (
	nodeMain    stack.Symbol = "dist.Main"
	nodeBarrier stack.Symbol = "node.(*Lease).meet"
)

func compareWaits(a, b wait) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.text, b.text))
}

// firstWaits returns the most suspicious places at which the goroutines of one process wait.
func firstWaits(goroutines []stack.Goroutine, limit int) (waits []wait) {
	for _, g := range goroutines {
		if w, ok := waitOf(g); ok && !slices.Contains(waits, w) {
			waits = append(waits, w)
		}
	}
	slices.SortFunc(waits, compareWaits)
	return waits[:min(len(waits), limit)]
}

// WaitsOfTest returns a line for each place at which the goroutines of the test's process wait, after a newline. It leaves out those
// that wait for a test or for dist.
func WaitsOfTest(all []stack.Goroutine) (lines string) {
	isBystander := func(g stack.Goroutine) bool {
		isSystemCall := g.HasState("syscall", "IO wait") // the simulated kernel is dist's code
		inner := g.Frames[:max(slices.IndexFunc(g.Frames, stack.Frame.IsUser), 0)]
		return g.Calls(bubbleRoot) || slices.ContainsFunc(inner, func(f stack.Frame) bool { return f.Package() == "testing" || (f.IsOwn() && !isSystemCall) })
	}
	for _, w := range firstWaits(slices.DeleteFunc(slices.Clone(all), isBystander), maxWaitsOfTest) {
		lines += "\nthe test's process: " + w.text
	}
	if waits := firstWaits(slices.DeleteFunc(slices.Clone(all), letsBubbleAdvance), 1); len(waits) > 0 {
		lines += "\nin a synctest bubble, time stands still and Wait blocks while " + waits[0].text
	}
	return lines
}

// letsBubbleAdvance reports whether a goroutine is in no bubble of testing/synctest, is durably blocked, or is about to go on.
func letsBubbleAdvance(g stack.Goroutine) bool {
	return !strings.Contains(g.Status, "synctest bubble") || strings.Contains(g.Status, "(durable)") || g.HasState("runn")
}

// Waits returns a line for each place at which goroutines wait, with the nodes that are there. It takes the nodes' dumps, by their names.
func Waits(stacks map[string]string) (lines []string) {
	nodes := make(map[wait][]string)
	for _, node := range slices.Sorted(maps.Keys(stacks)) {
		for _, w := range firstWaits(stack.Parse(stacks[node]), maxWaits) {
			nodes[w] = append(nodes[w], node)
		}
	}
	for _, w := range slices.SortedFunc(maps.Keys(nodes), compareWaits) {
		lines = append(lines, nodeset.Format(nodes[w])+": "+w.text)
	}
	return lines
}

// UserLines returns the test's own line for each goroutine, after a newline. A trace may begin with a
// screenful of a client's frames.
func UserLines(goroutines []stack.Goroutine) (lines string) {
	for _, g := range goroutines {
		frames := stack.OfUser(g.Frames)
		if len(frames) == 0 {
			continue
		}
		inTest := slices.IndexFunc(frames, func(f stack.Frame) bool { return strings.HasSuffix(f.File, "_test.go") })
		f := frames[max(inTest, 0)]
		lines += fmt.Sprintf("\nit is at %s, in %s", f.Place(), stack.DisplayName(f.Function))
		if outer := frames[len(frames)-1]; outer.Function != f.Function && strings.HasSuffix(outer.File, "_test.go") { // f is a helper
			lines += ", called from " + outer.Place()
		}
	}
	return lines
}

// Tests says where the running tests of a process are, as UserLines does.
func Tests(all []stack.Goroutine) string {
	isBystander := func(g stack.Goroutine) bool {
		waitsForOthers := g.Calls("testing.runTests") || g.Calls("testing.(*T).Run") || g.Calls("testing.(*T).Parallel") || g.Calls(bubbleRoot)
		return waitsForOthers || !g.Calls("testing.tRunner")
	}
	if lines := UserLines(slices.DeleteFunc(slices.Clone(all), isBystander)); lines != "" {
		return lines
	}
	return UserLines(all) // TestMain hangs
}
