package yield

import (
	"go/build"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// newOffer returns a Chooser that takes every offer, and an offer below some functions, the innermost first.
func newOffer(callers string, only ...string) (*Chooser, *Offer) {
	functions := strings.Fields(callers)
	o := &Offer{Operation: "before Lock"}
	for pc := range functions {
		o.Callers = append(o.Callers, uintptr(pc+1))
	}
	expand := func(pc uintptr) []stack.Frame {
		return []stack.Frame{{Function: functions[pc-1], File: "/src/a.go", Line: int(pc - 1)}}
	}
	return New(sched.NewStepped(1), 1, only, expand), o
}

func yields(c *Chooser, o *Offer) bool {
	turns, pause := c.Choose(o, new(Budget))
	return turns > 0 || pause > 0
}

func TestOnlyTheUsersCodeYields(t *testing.T) {
	for _, test := range []struct {
		callers    string
		isIO, want bool
	}{
		{"sync.(*Mutex).Lock main.put", false, true},
		{"sync.(*Mutex).Lock go.etcd.io/bbolt.(*DB).Begin", false, true},
		{"runtime.closechan context.(*cancelCtx).cancel main.stop", false, true},
		{"internal/poll.(*FD).writeLock net.(*conn).Write fmt.Fprintf main.send", true, true},
		{"sync.(*Pool).Put fmt.Fprintf main.send", false, false},
		{"syscall.Write os.(*File).Write log.Printf main.put", true, false},
		{"sync.(*Mutex).Lock go.uber.org/zap.(*Logger).Info main.put", false, false},
		{"sync.(*Mutex).Lock unique.Make main.put", false, false},
		{"syscall.Syscall6 golang.org/x/sys/unix.(*mmapper).Mmap main.open", true, false},
		{"sync.(*Mutex).Lock github.com/distkit/dist.Self main.put", false, false},
		{"internal/poll.(*FD).readLock net/http.(*conn).serve runtime.goexit", true, false},
	} {
		c, o := newOffer(test.callers)
		o.IsIO = test.isIO
		if got := yields(c, o); got != test.want {
			t.Errorf("%s: yields: %t", test.callers, got)
		}
		c, _ = newOffer(test.callers)
		c.RoleAt = func(pc uintptr) Role { return primitive.Within(c.expand(pc)[0]) }
		if got := yields(c, o); got != test.want {
			t.Errorf("%s: yields with RoleAt: %t", test.callers, got)
		}
	}
}

func TestOwnLibrariesYieldOnlyInSearches(t *testing.T) {
	for _, isTrusted := range []bool{false, true} {
		c, o := newOffer("sync.(*Map).Load github.com/fxamacker/cbor/v2.getEncodeFunc github.com/distkit/dist.Call")
		if c.TrustsOwnLibraries = isTrusted; yields(c, o) == isTrusted {
			t.Errorf("with TrustsOwnLibraries=%t, it yields: %[1]t", isTrusted)
		}
	}
}

// A restored process remembers roles, and has to have the same heap as a new one.
func TestWithinAllocatesNothing(t *testing.T) {
	for _, function := range []string{"sync.(*Mutex).Lock", "unique.Make[go.shape.int]", "github.com/distkit/dist/internal/cluster/wire.New", "main.put"} {
		if n := testing.AllocsPerRun(1, func() { primitive.Within(stack.Frame{Function: function}) }); n > 0 {
			t.Errorf("%s: %v allocations", function, n)
		}
	}
}

// A yield in a package that all processes share could leave its lock to a process that is then killed.
func TestNoStandardPackageCountsAsTheUsers(t *testing.T) {
	roots, err := os.ReadDir(filepath.Join(build.Default.GOROOT, "src"))
	if err != nil {
		t.Skip("the standard library has no sources here:", err)
	}
	unimportable := []string{"arena", "builtin", "cmd", "simd", "testdata"} // at least without an experiment
	for _, root := range roots {
		isPackage := root.IsDir() && !slices.Contains(unimportable, root.Name())
		if isPackage && roleOf(stack.Frame{Function: root.Name() + "/p.F"}, stack.Frame.IsUser) == user {
			t.Errorf("add %s to standardRoots in package stack", root.Name())
		}
	}
}

func TestPlanSelectsSites(t *testing.T) {
	for only, want := range map[string][]vary.Yielded{
		"main.put: before Lock":  {{Site: "main.put: before Lock", Place: "a.go:1"}},
		"main.put":               {{Site: "main.put: before Lock", Place: "a.go:1"}},
		"main.put: after Unlock": nil,
		"main.get":               nil,
	} {
		c, o := newOffer("sync.(*Mutex).Lock main.put", only)
		if yields(c, o) != (want != nil) || !slices.Equal(c.Yielded, want) {
			t.Errorf("only %q: got %v", only, c.Yielded)
		}
	}
}

func TestHotSitesTire(t *testing.T) {
	c, o := newOffer("sync.(*Mutex).Lock main.put")
	count := 0
	for range 100_000 {
		if yields(c, o) {
			count++
		}
	}
	if count < 1000 || count > 3000 {
		t.Errorf("%d yields", count)
	}
}

// pauseOften asks for so many pauses of a millisecond in a row, and returns the time after them.
func pauseOften(b *Budget, now time.Duration, n int, isRare bool) time.Duration {
	random := rand.New(rand.NewPCG(1, 2))
	for range n {
		now += b.grant(now, time.Millisecond, isRare, random)
	}
	return now
}

func TestPausesTakeLittleTime(t *testing.T) {
	for _, quantum := range []time.Duration{0, 500 * time.Microsecond} {
		if took := pauseOften(&Budget{Quantum: quantum}, 0, 1000, true); took > 50*time.Millisecond {
			t.Errorf("with a quantum of %v, a set-up pauses for %v", quantum, took)
		}
	}
	var b Budget
	var now, paused time.Duration
	for ; now < 10*time.Second; now += time.Millisecond {
		later := pauseOften(&b, now, 10, false)
		paused, now = paused+later-now, later
	}
	if paused < now/10 || paused > now/4 {
		t.Errorf("a hot loop has paused for %v of %v", paused, now)
	}
	if got := pauseOften(&b, now, 1, true) - now; got != time.Millisecond {
		t.Errorf("beside a hot loop, a rare site pauses for %v", got)
	}
}

func TestSetUpLeavesPauses(t *testing.T) {
	var b Budget
	now := pauseOften(&b, 0, 200, true)
	random := rand.New(rand.NewPCG(3, 4))
	long := 0
	for range 100 {
		if after := b; after.grant(now, time.Millisecond, true, random) >= useful {
			long++
		}
	}
	if long < 15 {
		t.Errorf("right after a set-up, %d of 100 pauses let a message overtake", long)
	}
	if got := b.grant(now+time.Second, maxPause, true, random); got != maxPause {
		t.Errorf("a second later, a pause lasts %v", got)
	}
}

func TestNoPauses(t *testing.T) {
	c, o := newOffer("sync.(*Mutex).Lock main.put")
	c.NoPauses = true
	for range 10 {
		if turns, pause := c.Choose(o, new(Budget)); pause > 0 || turns == 0 {
			t.Fatalf("got %d turns and a pause of %v", turns, pause)
		}
	}
}

func TestListedYieldsCanBeTakenAlone(t *testing.T) {
	answers := func(c *Chooser, o *Offer) (taken []int) {
		for i := range 100 {
			if yields(c, o) {
				taken = append(taken, i+1)
			}
		}
		return taken
	}
	c, o := newOffer("sync.(*Mutex).Lock main.put")
	c.ListsYields = true
	all := answers(c, o)
	if len(c.Taken) != len(all) || len(all) < 10 {
		t.Fatalf("it has yielded at the offers %v, and listed %v", all, c.Taken)
	}
	some := []vary.Single{c.Taken[2], c.Taken[9]}
	c, o = newOffer("sync.(*Mutex).Lock main.put")
	c.TakeOnly(some)
	if got, want := answers(c, o), []int{all[2], all[9]}; !slices.Equal(got, want) {
		t.Errorf("it has yielded at the offers %v, want %v", got, want)
	}
	c, o = newOffer("sync.(*Mutex).Lock main.get")
	c.TakeOnly(some)
	if got := answers(c, o); got != nil {
		t.Errorf("another site has yielded at the offers %v", got)
	}
}

func TestYieldsInTheLibrary(t *testing.T) {
	for callers, want := range map[string]bool{
		"sync.(*Mutex).Lock net/http.(*http2pipe).closeWithError":   true,
		"sync.(*Mutex).Lock database/sql.(*DB).putConn main.put":    true,
		"sync.(*Pool).Put fmt.Fprintf net/http.(*response).Write":   false,
		"sync.(*Mutex).Lock unique.Make net/http.(*Transport).dial": false,
	} {
		c, o := newOffer(callers)
		if yields(c, o) {
			t.Errorf("%s yields by default", callers)
		}
		c, _ = newOffer(callers)
		if c.InLibrary = true; yields(c, o) != want {
			t.Errorf("%s: yields: %t", callers, !want)
		}
	}
}
