package simulation

import (
	"context"
	"crypto"
	"crypto/md5"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"maps"
	"net"
	_ "net/http/pprof" // which the server must not get
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
	_ "unsafe" // for go:linkname
	"weak"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// This file has the searches that pass.

// leaked is how many goroutines the test leaves blocked.
const leaked = 100

var count int

var _ = flag.Bool("shared", false, "the server has a flag of this name too")

func init() {
	Inits = append(Inits, "test")
	crypto.RegisterHash(crypto.MD4, md5.New)
}

func increment(_ context.Context, by int) (string, error) {
	if n := runtime.NumGoroutine(); n >= leaked {
		return "", fmt.Errorf("%d goroutines", n)
	}
	if _, err := net.InterfaceByName("lo"); err != nil {
		return "", err
	}
	count += by
	os.Setenv("SEEN", fmt.Sprint(os.Getenv("SEEN"), by))
	return fmt.Sprint(count, " ", os.Getenv("SEEN"), " ", Inits), nil
}

//dist:nodes=2 simulate
func TestOwnVariables(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		for range leaked {
			go func() { <-t.Context().Done() }()
		}
		check := func(node, by int, want string) {
			t.Helper()
			if got, err := dist.Call(t.Context(), c.Node(node), increment, by); got != want+" [library test]" {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
		}
		check(0, 1, "1 1")
		check(1, 2, "2 2")
		check(0, 3, "4 13")
		c.Node(0).Restart(t.Context())
		check(0, 4, "4 4")
		if count != 0 || os.Getenv("SEEN") != "" {
			t.Error("the nodes have changed the test's process")
		}
	})
}

//dist:nodes=2 program=server simulate
func TestOwnProcess(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		for _, n := range c.Nodes() {
			want := fmt.Sprintf("ready: [%s] hello embedded [library server] main.state false %s", n.Name(), n.Dir())
			if got, _ := os.ReadFile(n.Log()); !strings.Contains(string(got), want) || strings.Count(string(got), "ready") != 1 {
				t.Errorf("the log is %q, want %q", got, want)
			}
		}
		syscall.Kill(c.Node(0).PID(), syscall.SIGUSR1)
		if exit, err := c.Node(0).Wait(t.Context()); exit.Code != 7 || !c.Node(1).Running() {
			t.Errorf("got %+v, %v; want one exit, with status 7", exit, err)
		}
	})
}

//go:linkname nanotime runtime.nanotime
func nanotime() int64

func sleep(_ context.Context, d time.Duration) (time.Time, error) {
	began, mono := time.Now(), nanotime()
	time.Sleep(d)
	return began.Add(time.Duration(nanotime() - mono)), nil
}

//dist:nodes=1 simulate
func TestVirtualDay(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		n, began := dist.Require(t).Node(0), time.Now()
		woke, err := dist.Call(t.Context(), n, sleep, 24*time.Hour)
		if slept := woke.Sub(began).Round(time.Second); slept != 24*time.Hour {
			t.Errorf("slept for %v: %v", slept, err)
		}
	})
}

// orderOfPointers sleeps for a time that depends on the order of some maps. Their keys get other addresses in
// every run, and survive collections.
func orderOfPointers(context.Context) error {
	type pair struct {
		p *[8]int
		n int
	}
	direct, boxed, nested := make(map[*[8]int]int), make(map[any]int), make(map[pair]int)
	for i := range 3000 {
		hoard = [][]byte{make([]byte, 30<<10), make([]byte, noise().IntN(128))}
		p := new([8]int)
		if direct[p] = i; i%2 == 0 {
			boxed[p], nested[pair{p, i}] = i, i
		} else {
			delete(direct, p)
		}
	}
	for p, i := range direct {
		if direct[p] != i || boxed[p] != i || nested[pair{p, i}] != i {
			return fmt.Errorf("key %d is lost", i)
		}
	}
	order := fmt.Append(nil, slices.Collect(maps.Values(direct)), slices.Collect(maps.Values(boxed)), slices.Collect(maps.Values(nested)))
	time.Sleep(time.Duration(crc32.ChecksumIEEE(order)))
	return nil
}

//dist:nodes=1 simulate
func TestPointersAsKeys(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Require(t).Do(t.Context(), orderOfPointers); err != nil {
			t.Error(err)
		}
	})
}

// raceTimers selects among two timers that are due together. The later one gets the memory of earlier timers, and so a lower address.
func raceTimers(context.Context) error {
	earlier := make([]*time.Timer, 200)
	for i := range earlier {
		earlier[i] = time.NewTimer(time.Hour)
	}
	first := time.After(time.Minute)
	clear(earlier)
	for range 200 {
		hoard = [][]byte{make([]byte, 1<<20)}
	}
	second := time.After(time.Minute)
	select {
	case <-first:
		return nil
	case <-second:
		return errors.New("the second timer has fired first")
	}
}

//dist:nodes=1 simulate
func TestTimersDueTogether(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Require(t).Do(t.Context(), raceTimers); err != nil {
			t.Error(err)
		}
	})
}

// workInRelays has one goroutine after another make fewer operations than are free. Go gives each the memory of the one before.
func workInRelays(context.Context) error {
	ch, took := make(chan int), make(chan time.Duration, 1)
	for i := range 10 {
		go func() {
			began := time.Now()
			for n := 0; n < 40_000 && len(ch) == 0; n++ {
			}
			d := time.Since(began) // a yield may precede the send
			took <- d
		}()
		if d := <-took; d > 10*time.Microsecond {
			return fmt.Errorf("goroutine %d was charged %v", i, d)
		}
	}
	return nil
}

//dist:nodes=1 simulate
func TestShortGoroutines(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Require(t).Do(t.Context(), workInRelays); err != nil {
			t.Error(err)
		}
	})
}

// keepWeakPointer fills the heap several times over, which takes several collections.
func keepWeakPointer(context.Context) error {
	strong := &[8]int{42}
	first, second := weak.Make(strong), weak.Make(strong)
	for range 200 {
		hoard = [][]byte{make([]byte, 1<<20)}
	}
	if got := first.Value(); got == nil || got[0] != 42 || first != second {
		return fmt.Errorf("the weak pointers %v and %v lead to %v", first, second, got)
	}
	return nil
}

//dist:nodes=1 simulate
func TestWeakPointers(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Require(t).Do(t.Context(), keepWeakPointer); err != nil {
			t.Error(err)
		}
	})
}

// escape uses a real directory and a real listener, which package e2e/simulation then inspects.
func escape(context.Context) error {
	dir := os.Getenv("REAL_DIR")
	if text, err := os.ReadFile(filepath.Join(dir, "kept")); string(text) != "real" {
		return fmt.Errorf("read %q, %v", text, err)
	}
	if _, err := net.Dial("tcp", os.Getenv("REAL_ADDR")); err == nil {
		return os.ErrExist
	}
	if err := os.WriteFile(filepath.Join(dir, "kept"), nil, 0o600); err != nil {
		return err
	}
	return os.Rename(filepath.Join(dir, "kept"), filepath.Join(dir, "moved"))
}

//dist:nodes=1 simulate
func TestEscape(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		if err := dist.Require(t).Do(t.Context(), escape); err != nil {
			t.Error(err)
		}
	})
}

//dist:nodes=1 program=shell
func TestCommand(t *testing.T) {
	explore.Run(t, func(t *explore.T) { dist.Require(t) })
}

//dist:nodes=1 simulate
func TestPolling(t *testing.T) {
	if os.Getenv("DIST_EXPLORE") == "" {
		t.Skip("many searches are guarded like this one")
	}
	explore.Run(t, func(t *explore.T) {
		dist.Require(t)
		for _, poll := range []func(<-chan struct{}){
			func(<-chan struct{}) { _ = time.Now() },
			func(<-chan struct{}) { os.Stat("missing") },
			func(done <-chan struct{}) {
				select {
				case <-done:
				default:
				}
			},
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			for ctx.Err() == nil {
				poll(ctx.Done())
			}
			cancel()
		}
	})
}
