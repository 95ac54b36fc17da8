package deadlock

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/failure/stack"
)

// This file tests the rule on invented stacks. Package e2e/hang tests it on real ones.

const testSource = `package p

var shared sync.WaitGroup

func TestX(t *testing.T) {
	var outer sync.WaitGroup
	t.Run("sub", func(t *testing.T) {
		var wg sync.WaitGroup
		done, tick := make(chan int), 0
		alarm := clock.Alarm()
		wg.Wait() // local group
		outer.Wait() // outer group
		shared.Wait() // global group
		<-done // local channel
		<-alarm // foreign channel
		<-s.done // field
		<-ctx.Done() // context
		for range alarm { // range
		}
		// local select
		select {
		case <-done:
		case <-ctx.Done():
		}
		// timed select
		select {
		case <-done:
		case <-time.After(time.Second):
		}
	})
}

func retry() { new(timer).start() }

func (*timer) Expire() { time.AfterFunc(time.Second, arrive) }

func limit() { context.WithTimeout(ctx, time.Second) }

func shutDown() { context.AfterFunc(ctx, stop) }

func quote() { log("retry") } // retry

var (
	pause = time.Second
	delay = func() {
		time.AfterFunc(pause, arrive)
	}
)

func spawn() { exec.Command("curl").Start() }
`

const own = "github.com/distkit/dist/"

// goroutine returns a goroutine with these frames, innermost first. "@text" is the line of TestX with that comment, or the line
// after it if it has no code.
func goroutine(status string, functions ...string) stack.Goroutine {
	g := stack.Goroutine{ID: "2", Status: status}
	lines := strings.Split(testSource, "\n")
	for _, name := range functions {
		f := stack.Frame{Function: name, File: "x.go"}
		if comment, ok := strings.CutPrefix(name, "@"); ok {
			i := slices.IndexFunc(lines, func(line string) bool { return strings.HasSuffix(line, "// "+comment) })
			if strings.TrimSpace(lines[i]) == "// "+comment {
				i++
			}
			f = stack.Frame{Function: "p.TestX.func1", File: "p_test.go", Line: i + 1}
		}
		g.Frames = append(g.Frames, f)
	}
	return g
}

// mismatch returns the facts of a deadlock: the test waits for a call, which waits at a barrier.
func mismatch() Facts {
	code := &Code{lines: func(string) []string { return strings.Split(testSource, "\n") }, mentions: make(map[string][]string)}
	code.add(code.lines(""))
	request := own + "internal/cluster/wire.(*Conn).CallLate"
	return Facts{
		Waits: lease.Waits{Barriers: make([]lease.Barrier, 1), Nodes: []lease.NodeWaits{{Calls: 1, Barriers: 1}}},
		Test:  []stack.Goroutine{goroutine("select", request, own+"internal/cluster/control.(*Hub).send", "@context")},
		Nodes: [][]stack.Goroutine{{goroutine("select", request, own+"internal/cluster/node.(*Lease).meet", "p.steps", own+"internal/cluster/node.(*nodeSide).call")}},
		Code:  code,
	}
}

func TestDeadlocked(t *testing.T) {
	type change = func(*Facts)
	inTest := func(status string, functions ...string) change {
		return func(f *Facts) { f.Test = append(f.Test, goroutine(status, functions...)) }
	}
	onNode := func(status string, functions ...string) change {
		return func(f *Facts) { f.Nodes[0] = append(f.Nodes[0], goroutine(status, functions...)) }
	}
	uses := func(function string) change { return inTest("select (no cases)", "p."+function) }
	failed := func(f *Facts) { f.Failed = true }
	server := onNode("IO wait", "internal/poll.runtime_pollWait", "net.(*netFD).accept", "p.serve")
	group := func(at string) change { return inTest("sync.WaitGroup.Wait", "sync.(*WaitGroup).Wait", at) }

	for _, test := range []struct {
		name    string
		want    bool
		changes []change
	}{
		{"nothing else", true, nil},
		{"deadline", false, []change{func(f *Facts) { f.Waits.Deadline = true }}},
		{"arrival under way", false, []change{func(f *Facts) { f.Waits.Nodes[0].Barriers = 0 }}},
		{"result under way", false, []change{func(f *Facts) { f.Nodes[0] = nil; f.Waits.Nodes[0].Barriers = 0 }}},
		{"call by a goroutine of another test", false, []change{func(f *Facts) { f.Test[0] = goroutine("select (no cases)", "@context") }}},
		{"wait by a goroutine of another test", false, []change{func(f *Facts) { f.Waits.Test = 1 }}},
		{"unknown source", false, []change{func(f *Facts) { f.Code = nil }}},

		{"sleeping test", false, []change{inTest("sleep", "time.Sleep", "@context")}},
		{"lock", false, []change{inTest("sync.Mutex.Lock", "sync.(*Mutex).Lock", "@context")}},
		{"heartbeat", false, []change{onNode("select", "example.com/raft.tick")}},
		{"nemesis", false, []change{inTest("select", own+"nemesis.run")}},
		{"machinery", true, []change{inTest("syscall", "golang.org/x/sys/unix.Poll", own+"internal/cluster/engine.wait")}},
		{"user's code below machinery", false, []change{inTest("sleep", "example.com/suite.Body", own+"internal/search/harness.run")}},
		{"subtest that waits for its parent", true, []change{inTest("chan receive", parallel, "@context")}},
		{"subtest that waits for a slot", false, []change{inTest("chan receive", "testing.(*testState).waitParallel", parallel, "@context")}},

		{"local group", true, []change{group("@local group")}},
		{"group of the parent test", false, []change{group("@outer group")}},
		{"global group", false, []change{group("@global group")}},
		{"local channel", true, []change{inTest("chan receive", "@local channel")}},
		{"foreign channel", false, []change{inTest("chan receive", "@foreign channel")}},
		{"field", false, []change{inTest("chan receive", "@field")}},
		{"range", false, []change{inTest("chan receive", "@range")}},
		{"local select", true, []change{inTest("select", "@local select")}},
		{"timed select", false, []change{inTest("select", "@timed select")}},
		{"context", true, []change{inTest("chan receive", "@context")}},
		{"context with a deadline", false, []change{inTest("chan receive", "@context"), uses("limit")}},

		{"timer in a method", false, []change{uses("retry")}},
		{"timer in a variable", false, []change{uses("delay")}},
		{"name in a string and a comment", true, []change{uses("quote")}},
		{"context.AfterFunc", true, []change{uses("shutDown")}},
		{"context.AfterFunc with a deadline", false, []change{uses("shutDown"), uses("limit")}},

		{"idle server", true, []change{server}},
		{"server with traffic", false, []change{server, func(f *Facts) { f.Traffic = true }}},
		{"server and a child process", false, []change{server, uses("spawn")}},
		{"client", false, []change{onNode("IO wait", "net.(*conn).Read", "p.fetch")}},

		{"failed, with a heartbeat and a timer", true, []change{failed, onNode("select", "example.com/raft.tick"), uses("retry")}},
		{"failed, but still going", false, []change{failed, inTest("sleep", "time.Sleep", "@context")}},
	} {
		f := mismatch()
		for _, change := range test.changes {
			change(&f)
		}
		if got := f.Deadlocked(); got != test.want {
			t.Errorf("%s: got %t, want %t", test.name, got, test.want)
		}
	}
}

func TestOfTest(t *testing.T) {
	test := stack.Frame{Function: "testing.(*T).Run"}
	all := []stack.Goroutine{
		{ID: "X", Creator: test},
		{ID: "X's", Parent: "X"},
		{ID: "X/a", Parent: "X", Creator: test},
		{ID: "X/a's", Parent: "X/a"},
		{ID: "X/a/sub", Parent: "X/a", Creator: test},
		{ID: "X/b", Parent: "X", Creator: test},
		{ID: "X/b's", Parent: "X/b"},
		{ID: "Y", Creator: test},
		{ID: "orphan", Parent: "gone"},
	}
	for _, c := range []struct{ test, caller, want string }{
		{"X/a", "X/a's", "X/a X's X/a's X/a/sub orphan"},
		{"X", "X/a", "X X's X/a X/a's X/a/sub X/b X/b's orphan"},
		{"X", "orphan", ""},
	} {
		var got []string
		for _, g := range OfTest(all, strings.Count(c.test, "/")+1, c.caller) {
			got = append(got, g.ID)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s, required by %s: got %q, want %q", c.test, c.caller, got, c.want)
		}
	}
}

func TestReadCodeFollowsImports(t *testing.T) {
	dir := filepath.Join(source.WorkDir, "testdata", "user")
	uses := ReadCode(dir, "TestX").usedBy([]stack.Goroutine{goroutine("select", "user.TestX")})
	if !uses["AfterFunc"] {
		t.Errorf("got %v, want the timer in package helper", uses)
	}
	for test, want := range map[string]bool{"TestCron": true, "TestRequire": false} {
		if uses := ReadCode(dir, test).usedBy([]stack.Goroutine{goroutine("select", "user."+test)}); uses["AfterFunc"] != want {
			t.Errorf("%s: may a package of another module set a timer? got %v, want %v", test, !want, want)
		}
	}
	if ReadCode(dir, "TestMissing") != nil {
		t.Error("got the code of a test that is not there")
	}
}
