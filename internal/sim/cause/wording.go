package cause

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/record"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file words events and goroutines, with the names that the user's code has for them.

type wording struct {
	*record.Record
	source  func(file string) []string
	objects map[uint64]string // a name from any line that has used each; a select has none of its own
}

func newWording(r *record.Record, source func(file string) []string) wording {
	w := wording{Record: r, source: source, objects: make(map[uint64]string)}
	for _, e := range r.Events {
		if len(e.Objects) == 1 && w.objects[e.Objects[0]] == "" {
			w.objects[e.Objects[0]] = w.nameIn(e)
		}
	}
	return w
}

const operand = `([\pL_][\pL\pN_.\[\]]*(?:\(\))?)`

var (
	lockName    = lazy.Regexp(operand + `\.(?:(?:Try)?R?(?:Lock|Unlock)|Do)\(`)
	sendName    = lazy.Regexp(operand + ` <- `)
	receiveName = lazy.Regexp(`(?:<-|range )` + operand)
	closeName   = lazy.Regexp(`\bclose\(` + operand)
	atomicName  = lazy.Regexp(`atomic\.\w+\(&?` + operand + `|` + operand + `\.(?:Load|Store|Add|Swap|CompareAndSwap|And|Or|Inc|Dec)\(`)
	methodName  = lazy.Regexp(operand + `\.(?:Wait|Go|Add|Done|Signal|Broadcast|Load\w*|Store|Delete|Range|Swap|Compare\w*|Clear)\(`)
)

// phrases has the words for each kind of event. %s is the name of its object.
var phrases = map[record.Op]struct {
	does, waits string
	unnamed     string // stands for an object without a name
	name        func() *regexp.Regexp
}{
	record.Lock:     {"locks %s", "waits to lock %s", "a mutex", lockName},
	record.RLock:    {"read-locks %s", "waits to read-lock %s", "a mutex", lockName},
	record.TryLock:  {"finds %s locked", "", "a mutex", lockName},
	record.Unlock:   {"unlocks %s", "", "a mutex", lockName},
	record.RUnlock:  {"read-unlocks %s", "", "a mutex", lockName},
	record.Send:     {"sends on %s", "waits to send on %s", "a channel", sendName},
	record.Receive:  {"receives from %s", "waits to receive from %s", "a channel", receiveName},
	record.Close:    {"closes %s", "", "a channel", closeName},
	record.Add:      {"adds to %s", "", "a WaitGroup", methodName},
	record.Done:     {"is done with %s", "", "a WaitGroup", methodName},
	record.Wait:     {"has waited for %s", "waits for %s", "a WaitGroup", methodName},
	record.CondWait: {"is woken by %s", "waits for %s", "a Cond", methodName},
	record.Signal:   {"signals %s", "", "a Cond", methodName},
	record.Map:      {"uses %s", "", "a sync.Map", methodName},
	record.Load:     {"loads %s", "", "an atomic", atomicName},
	record.Store:    {"updates %s", "", "an atomic", atomicName},
	record.Timeout:  {does: "is woken by a timer"},
	record.Select:   {does: "selects", waits: "waits in a select"},
	record.Default:  {does: "takes the default case"},
	record.Read:     {does: "reads from a connection"},
	record.Write:    {does: "writes to a connection"},
	record.Shutdown: {does: "closes a connection"},
	record.Go:       {does: "starts a goroutine"},
	record.Sleep:    {does: "sleeps"},
	record.Timer:    {does: "sets a timer"},
	record.Yield:    {does: "is delayed"},
	record.Fail:     {does: "fails"},
	record.Crash:    {does: "panics"},
}

// nameIn returns what the line of an event calls its object; "" if that is not clear.
func (w wording) nameIn(e record.Event) string {
	op := e.Op
	if op == record.Default {
		op = record.Op(e.Note)
	}
	at, pattern := w.Stacks[e.Stack][0], phrases[op].name
	if pattern == nil {
		return ""
	}
	lines := w.source(at.File)
	if at.Line < 1 || at.Line > len(lines) {
		return ""
	}
	if all := pattern().FindAllStringSubmatch(lines[at.Line-1], -1); len(all) > 0 {
		name := strings.Join(all[0][1:], "")
		if !slices.ContainsFunc(all, func(m []string) bool { return strings.Join(m[1:], "") != name }) {
			return name
		}
	}
	return ""
}

// object returns a name for the object of an event.
func (w wording) object(e record.Event) string {
	if len(e.Objects) == 0 {
		return "a nil channel"
	}
	return cmp.Or(w.nameIn(e), w.objects[e.Objects[0]], phrases[e.Op].unnamed, "a channel")
}

// event returns a text such as "locks s.mu, store.go:99, in List".
func (w wording) event(e record.Event) string {
	text := w.action(e)
	var held []string
	for _, stack := range e.Holds {
		held = append(held, cmp.Or(w.nameIn(record.Event{Op: record.Lock, Stack: stack}), phrases[record.Lock].unnamed))
	}
	if held != nil {
		text += " while it holds " + strings.Join(held, " and ")
	}
	return inert.Line(text + ", " + w.place(e))
}

func (w wording) action(e record.Event) string {
	p := phrases[e.Op]
	text := p.does
	if e.Waits {
		text = cmp.Or(p.waits, "waits")
	}
	switch {
	case e.Op == record.Default && e.Note == string(record.Send):
		return "cannot send on " + w.object(e) + ", and goes on"
	case e.Op == record.Default && e.Note == string(record.Receive):
		return "finds nothing in " + w.object(e)
	case e.Op == record.Close && e.Note == record.OfContext:
		return "cancels a context"
	case e.Op == record.Yield && e.InBubble: // whose clock stands still meanwhile
		return text
	case e.Length > 0:
		return fmt.Sprint(text, " for ", e.Length.Round(time.Microsecond))
	case e.Note != "" && e.Op != record.Fail && e.Op != record.Crash && e.Op != record.Default:
		return text + ": " + e.Note
	case p.name != nil:
		return fmt.Sprintf(text, w.object(e))
	}
	return text
}

// place returns the line of an event, its function and that one's caller. It leaves out the goroutine's own function, and tests.
func (w wording) place(e record.Event) string {
	frames := w.Stacks[e.Stack]
	if e.Op == record.Fail { // the line in a package of assertions is the same for all failures
		frames = frames[max(slices.IndexFunc(frames, func(f stack.Frame) bool { return strings.HasSuffix(f.File, "_test.go") }), 0):]
	}
	text := frames[0].Place()
	isTest := func(f stack.Frame) bool {
		return strings.HasSuffix(f.File, "_test.go") && strings.HasPrefix(lastName(f), "Test")
	}
	if len(frames) == 1 || isTest(frames[0]) {
		return text
	}
	text += ", in " + lastName(frames[0])
	if len(frames) > 2 && !isTest(frames[1]) && lastName(frames[1]) != lastName(frames[0]) {
		text += ", from " + lastName(frames[1])
	}
	return text
}

// literal matches what the compiler appends to the name of a function for a literal in it.
var literal = lazy.Regexp(`(\.(func|gowrap|deferwrap)?\d+|-range\d+|-fm)+$`)

// function returns the name of a frame's function without its package, and whether the frame is a literal in that.
func function(f stack.Frame) (name string, isLiteral bool) {
	name = strings.ReplaceAll(strings.TrimPrefix(f.Function, f.Package()+"."), "[...]", "")
	outer := literal().ReplaceAllString(name, "")
	return outer, outer != name
}

// lastName is like function, without the type of a method.
func lastName(f stack.Frame) string {
	name, _ := function(f)
	return name[strings.LastIndexByte(name, '.')+1:]
}

// name returns what the user would call a goroutine.
func (w wording) name(g record.Goroutine) string {
	name, isLiteral := function(g.Root)
	switch {
	case g.Test != "":
		name = g.Test[strings.LastIndexByte(g.Test, '/')+1:]
	case g.IsMain:
		name = "main"
	case isLiteral:
		name = "func at " + cmp.Or(g.Started, g.Root).Place()
	}
	if g.Node != "" {
		name = g.Node + ": " + name
	}
	return inert.Line(name)
}

// names returns different names for some goroutines. If only one of them runs a test, it is "the test".
func (w wording) names(goroutines []int) (names []string) {
	tests, seen := 0, make(map[string]int)
	for _, i := range goroutines {
		if w.Goroutines[i].Test != "" {
			tests++
		}
	}
	for _, i := range goroutines {
		name := w.name(w.Goroutines[i])
		if tests == 1 && w.Goroutines[i].Test != "" {
			name = "the test"
		}
		if seen[name]++; seen[name] > 1 {
			name += fmt.Sprint(" #", seen[name])
		}
		names = append(names, name)
	}
	return names
}
