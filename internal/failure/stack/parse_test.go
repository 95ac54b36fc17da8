package stack

import (
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestParseHeader(t *testing.T) {
	for line, want := range map[string][3]string{
		"goroutine 7 [select (no cases), 2 minutes]:":           {"7", "select (no cases), 2 minutes"},
		"goroutine 0 gp=0x5a m=0 mp=0x5b [idle]:":               {"0", "idle"},
		"goroutine 7 [sleep (durable), synctest bubble 1]:":     {"7", "sleep (durable), synctest bubble 1"},
		`goroutine 7 [select labels:{"query": "a[1] and so o…`:  {"7", "select", `{"query": "a[1] and so o…`},
		`goroutine 7 [select] {query: "a[1] labels:{ and so o…`: {"7", "select", `{query: "a[1] labels:{ and so o…`},
		"goroutine 7 [runn":                         {},
		"goroutine 7 [worker] has started":          {},
		"goroutine pool [main]:":                    {},
		"goroutine profile: total 4":                {},
		"runtime: goroutine stack exceeds 1-byte [": {},
	} {
		g, ok := parseHeader(line)
		if got := [3]string{g.ID, g.Status, g.Labels}; got != want || ok != (want[0] != "") {
			t.Errorf("parseHeader(%q) = %q, %v, want %q", line, got, ok, want)
		}
	}
}

func TestReadEndsWithTheTrace(t *testing.T) {
	const trace = "goroutine 7 [running]:\nmain.f()\n\tC:/src/main.go:3 +0x1d"
	for _, rest := range []string{
		"",
		"\nmain.g()\n\t/src/main.go:9",
		"goroutine 8 [running]:\nmain.g()\n\t/src/main.go:9",
		"panic: again\nmain.g()\n\t/src/main.go:9",
		"recovered\nlistening\n\tat Main.run(Main.java:3)\nconfig.load(a)",
		"recovered\nERROR failed\nmain.logged\n\t/src/main.go:9",
		strings.Repeat("listening\n", maxInterleaved+1) + "main.g()\n\t/src/main.go:9",
	} {
		g, _ := Read(strings.Split(trace+"\n"+rest, "\n"))
		if g.String() != trace || !slices.Equal(g.Frames, []Frame{{"main.f", "C:/src/main.go", 3}}) {
			t.Errorf("followed by %q: got %v of\n%s", rest, g.Frames, g)
		}
	}
}

func TestIsTraceLine(t *testing.T) {
	for line, want := range map[string]bool{
		"main.(*T).f(0x1, {0x2, 0x3})": true,
		"_cgoexp_5a_onEvent(0x7f)":     true,
		"panic({0x1?, 0x2?})":          true,
		"created by main.main":         true,
		"...24 frames elided...":       true,
		"main.(*T)":                    false,
		"retry(3)":                     false,
		"sent to a.b (twice)":          false,
		"...done":                      false,
		"goroutine pool is full":       false,
	} {
		if got := IsTraceLine(line); got != want {
			t.Errorf("IsTraceLine(%q) = %v", line, got)
		}
	}
}

func TestParsePanic(t *testing.T) {
	const noThreads = "runtime/cgo: pthread_create failed: Resource temporarily unavailable"
	for line, want := range map[string]Panic{
		"panic: a: b [recovered]":         {Kind: Unrecovered, Message: "panic: a: b"},
		noThreads:                         {Kind: FatalError, Message: noThreads},
		"SIGSEGV: segmentation violation": {Kind: FatalSignal, Message: "SIGSEGV: segmentation violation", Signal: "SIGSEGV"},
		"SIGQUIT: quit":                   {},
		"SIGTERM: shutting down":          {},
		"\tpanic: while panicking":        {},
		"http: panic serving 1.2.3.4: x":  {},
		"a.c:1:10: fatal error: no b.h":   {},
		"panic":                           {},
	} {
		if got, ok := ParsePanic(line); got != want || ok != (want.Kind != 0) {
			t.Errorf("ParsePanic(%q) = %+v, %v, want %+v", line, got, ok, want)
		}
	}
}

func TestOwnGoroutines(t *testing.T) {
	parent, child := ID(), make(chan Goroutine)
	go func() {
		child <- Self()
		<-child
	}()
	defer close(child)
	self := <-child
	if self.ID == parent || self.Parent != parent {
		t.Errorf("goroutine %s has started\n%s", parent, self)
	}
	if g, ok := Find(self.ID); !ok || g.ID != self.ID || g.Creator != self.Creator {
		t.Errorf("Find(%s) = %v\n%s", self.ID, ok, g)
	}
	if trace := Of("99999999999"); trace != "" {
		t.Errorf("a goroutine that does not exist has the trace\n%s", trace)
	}
	if first := Goroutines()[0]; first.ID != parent {
		t.Errorf("the first goroutine is %s, want the caller, %s", first.ID, parent)
	}
}

func TestIsLockedToThread(t *testing.T) {
	before := IsLockedToThread()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if after := IsLockedToThread(); before || !after {
		t.Errorf("got %v before LockOSThread, and %v after it", before, after)
	}
}

func TestPlace(t *testing.T) {
	place := func(state, argument, offset string) string {
		return Parse("goroutine 7 [" + state + "]:\nmain.f(" + argument + ")\n\t/main.go:3 " + offset)[0].Place()
	}
	first := place("chan receive", "0x1", "+0x25")
	if first != place("chan receive, 2 minutes", "0x2?", "+0x25") {
		t.Error("the place depends on the state or the arguments")
	}
	if first == place("chan receive", "0x1", "+0x4a") {
		t.Error("two calls on one line have the same place")
	}
}
