//go:build unix

package stack_test

import (
	"context"
	"flag"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
)

var update = flag.Bool("update", false, "write the dumps of this Go release to testdata; needs -trimpath")

const (
	regenerate = "go test -trimpath -run=LiveDumps -update in this directory"
	dumpVar    = "STACK_TEST_DUMP" // makes the test binary print the dump of this name
)

// A dump is one way to make the runtime print goroutines.
type dump struct {
	name  string
	env   []string
	print func()
	panic stack.Panic // the first in the output
	alone bool        // it has only the main goroutine
}

var dumps = []dump{
	{name: "runtime-stack", print: func() { os.Stderr.Write(stack.All()) }},
	{name: "pprof", print: func() { pprof.Lookup("goroutine").WriteTo(os.Stderr, 2) }},
	{name: "ancestors", env: []string{"GODEBUG=tracebacklabels=1,tracebackancestors=5"}, print: func() { os.Stderr.Write(stack.All()) }},
	{name: "sigquit", print: func() { raise(syscall.SIGQUIT) }},
	{name: "sigabrt", print: func() { raise(syscall.SIGABRT) }, panic: stack.Panic{Kind: stack.FatalSignal, Message: "SIGABRT: abort", Signal: "SIGABRT"}},
	{name: "fatal-error", print: new(sync.Mutex).Unlock, alone: true, panic: stack.Panic{Kind: stack.FatalError, Message: "fatal error: sync: unlock of unlocked mutex"}},
	{name: "panic", env: []string{"GOTRACEBACK=all"}, panic: stack.Panic{Kind: stack.Unrecovered, Message: "panic: boom"}, print: func() {
		defer func() { panic(recover()) }()
		panic("boom")
	}},
	{name: "debug-stack", alone: true, print: func() {
		defer func() {
			recover()
			os.Stderr.Write(debug.Stack())
		}()
		panic("boom")
	}},
}

func TestMain(m *testing.M) {
	if i := slices.IndexFunc(dumps, func(d dump) bool { return d.name == os.Getenv(dumpVar) }); i >= 0 {
		startGoroutines()
		dumps[i].print()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// raise signals the process once the caller is blocked. A dump lacks the frames of goroutines that run on other threads.
func raise(sig syscall.Signal) {
	go func() {
		awaitBlocked(5)
		syscall.Kill(os.Getpid(), sig)
	}()
	<-time.After(time.Minute) // the signal ends the process first
}

// startGoroutines starts the goroutines that check expects, and returns when they are blocked.
func startGoroutines() {
	never := make(chan int)
	go labeled(never)
	go locked(never)
	go recurse(depth, never)
	go new(queue[string]).take(never)
	awaitBlocked(4)
}

// awaitBlocked returns when n goroutines wait for a channel. It does not use the parser, which is under test.
func awaitBlocked(n int) {
	deadline := time.Now().Add(time.Minute)
	for strings.Count(string(stack.All()), " [chan receive") < n && time.Now().Before(deadline) {
		runtime.Gosched()
	}
}

func labeled(c chan int) {
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("shard", "[a]: b")))
	<-c
}

func locked(c chan int) {
	runtime.LockOSThread()
	<-c
}

// depth is more than the 100 frames that the runtime prints of a goroutine.
const depth = 120

//go:noinline
func recurse(n int, c chan int) {
	if n == 0 {
		<-c
		return
	}
	recurse(n-1, c)
}

// TestLiveDumps parses what the running release of Go prints.
func TestLiveDumps(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if *update && filepath.IsAbs(stack.Callers()[0].File) {
		t.Fatalf("the dumps would contain paths of this machine: run %s", regenerate)
	}
	for _, d := range dumps {
		t.Run(d.name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), self)
			cmd.Env = append(os.Environ(), dumpVar+"="+d.name, "GODEBUG=tracebacklabels=1", "GOTRACEBACK=single", "GORACE=atexit_sleep_ms=0")
			cmd.Env = append(cmd.Env, d.env...)
			out, err := cmd.CombinedOutput()
			want := 0
			if d.panic.Kind != 0 || d.name == "sigquit" {
				want = 2
			}
			if cmd.ProcessState.ExitCode() != want {
				t.Fatalf("got %v, want exit status %d:\n%s", err, want, out)
			}
			d.check(t, string(out))
			if *update {
				dir := filepath.Join("testdata", release())
				if err := os.MkdirAll(dir, 0o777); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(filepath.Join(dir, d.name+".txt"), out, 0o666); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// release returns "go1.26" for any version of that release, and "" for a development build.
func release() string { return version.Lang(strings.Fields(runtime.Version())[0]) }

// eachGolden runs a subtest for each dump of each release in testdata.
func eachGolden(t *testing.T, test func(t *testing.T, d dump, text string)) {
	dirs, _ := filepath.Glob("testdata/go1.*")
	if len(dirs) == 0 || release() != "" && !slices.Contains(dirs, "testdata/"+release()) {
		t.Fatalf("testdata has no dumps of %s: run %s", runtime.Version(), regenerate)
	}
	for _, dir := range dirs {
		for _, d := range dumps {
			t.Run(filepath.Base(dir)+"/"+d.name, func(t *testing.T) {
				text, err := os.ReadFile(filepath.Join(dir, d.name+".txt"))
				if err != nil {
					t.Fatal(err)
				}
				test(t, d, string(text))
			})
		}
	}
}

func TestGoldenDumps(t *testing.T) {
	eachGolden(t, func(t *testing.T, d dump, text string) { d.check(t, text) })
}

func TestInterleavedDumps(t *testing.T) {
	eachGolden(t, func(t *testing.T, d dump, text string) {
		const logLine = "2026/01/02 15:04:05 server.go:12: sent a heartbeat (term 3)\n"
		d.check(t, strings.ReplaceAll(text, "\n", "\n"+logLine))
		d.check(t, strings.ReplaceAll(text, "\n\t", "\n"+strings.Repeat(logLine, 3)+"\t"))
		d.check(t, strings.ReplaceAll(text, "\ngithub.com/", "\n"+strings.Repeat(logLine, 3)+"github.com/"))
	})
}

// A dump that is cut anywhere yields a prefix of its frames.
func TestTruncatedDumps(t *testing.T) {
	functions := func(text string) (all []string) {
		for _, g := range stack.Parse(text) {
			for _, f := range g.Frames {
				all = append(all, g.ID+" "+f.Function)
			}
		}
		return all
	}
	eachGolden(t, func(t *testing.T, _ dump, text string) {
		whole := functions(text)
		for n := 0; n < len(text); n += 1 + n/50 {
			got := functions(text[:n])
			if len(got) > len(whole) || !slices.Equal(got, whole[:len(got)]) {
				t.Fatalf("cut after %q: got %q", text[max(n-80, 0):n], got)
			}
			if complete := functions(text[:strings.LastIndexByte(text[:n], '\n')+1]); len(got) < len(complete) {
				t.Fatalf("cut after %q: a frame of an earlier line is lost", text[max(n-80, 0):n])
			}
		}
	})
}

// check compares what the parser finds in a dump with what the process was doing.
func (d dump) check(t *testing.T, text string) {
	t.Helper()
	lines := strings.Split(text, "\n")
	var first stack.Panic
	if i := slices.IndexFunc(lines, stack.IsPanic); i >= 0 {
		first, _ = stack.ParsePanic(lines[i])
	}
	if first != d.panic {
		t.Errorf("the panic is %+v, want %+v", first, d.panic)
	}
	if got := slices.ContainsFunc(lines, stack.IsQuit); got != (d.name == "sigquit") {
		t.Errorf("IsQuit = %v", got)
	}

	all := stack.Parse(text)
	if want := strings.Count("\n"+text, "\ngoroutine "); len(all) != want {
		t.Errorf("got %d goroutines, want %d", len(all), want)
	}
	for _, g := range all {
		for _, f := range g.Frames {
			if !strings.HasSuffix(f.File, ".go") && !strings.HasSuffix(f.File, ".s") || f.Line == 0 {
				t.Errorf("goroutine %s has the frame %+v", g.ID, f)
			}
		}
	}
	find := func(function string) stack.Goroutine {
		t.Helper()
		found := slices.DeleteFunc(slices.Clone(all), func(g stack.Goroutine) bool {
			return !slices.ContainsFunc(g.Frames, func(f stack.Frame) bool { return isOfThisTest(f, function) })
		})
		if len(found) != 1 {
			t.Fatalf("%d goroutines call %s, want 1:\n%s", len(found), function, text)
		}
		return found[0]
	}
	if g := find("TestMain"); g.ID != "1" || g.Creator != (stack.Frame{}) || g.Parent != "" {
		t.Errorf("the main goroutine is %s, created by %+v in %q", g.ID, g.Creator, g.Parent)
	}
	if d.alone {
		return
	}

	for _, function := range []string{"labeled", "locked", "recurse", "(*queue[...]).take"} {
		g := find(function)
		got := fmt.Sprintf("%s, by %s at %s in %s", g.State(), stack.ShortName(g.Creator.Function), filepath.Base(g.Creator.File), g.Parent)
		if want := "chan receive, by stack_test.startGoroutines at dumps_unix_test.go in 1"; got != want {
			t.Errorf("%s: got %q, want %q", function, got, want)
		}
		if got := stack.OfUser(g.Frames)[0]; !isOfThisTest(got, function) {
			t.Errorf("%s: the user's innermost frame is %+v", function, got)
		}
	}
	if g := find("labeled"); g.Status != "chan receive" || !strings.HasPrefix(g.Labels, "{") || !strings.HasSuffix(g.Labels, `: "[a]: b"}`) {
		t.Errorf("got the status %q and the labels %q", g.Status, g.Labels)
	}
	if g := find("locked"); g.Status != "chan receive, locked to thread" || g.Labels != "" {
		t.Errorf("got the status %q and the labels %q", g.Status, g.Labels)
	}
	if n := len(find("recurse").Frames); n != 100 {
		t.Errorf("got %d frames of a deep stack, want the 100 that are not elided", n)
	}
	if got, want := stack.OfUser(find("(*queue[...]).take").Frames)[0].Position(), "/my project (v2)/queue.go:7"; got != want {
		t.Errorf("got the position %q, want %q", got, want)
	}
}

// isOfThisTest ignores the package's directory, so the golden dumps outlive a move.
func isOfThisTest(f stack.Frame, function string) bool {
	return strings.HasSuffix(f.Function, "/stack_test."+function)
}

type queue[T any] struct{}

// The directive gives the rest of this file a path with spaces, even with -trimpath.
//
//line /my project (v2)/queue.go:7
func (*queue[T]) take(c chan int) { <-c }
