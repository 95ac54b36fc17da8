package simulation

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has a faulty program for each kind of variation. With the variable FIXED, each is correct.

var isFixed = os.Getenv("FIXED") != ""

var errAssumed = errors.New("the program has assumed too much")

// assume returns errAssumed unless a condition holds.
func assume(holds bool) error {
	if !holds {
		return errAssumed
	}
	return nil
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// connectedPair returns both ends of a TCP connection, which time out after a minute.
func connectedPair() (net.Conn, net.Conn) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	defer l.Close()
	client := must(net.Dial("tcp", l.Addr().String()))
	server := must(l.Accept())
	client.SetDeadline(time.Now().Add(time.Minute))
	server.SetDeadline(time.Now().Add(time.Minute))
	return client, server
}

func depositTwice(context.Context) error {
	var mu sync.Mutex
	var wg sync.WaitGroup
	balance := 0
	for range 2 {
		wg.Go(func() {
			mu.Lock()
			old := balance
			if !isFixed {
				mu.Unlock() // the window
				mu.Lock()   // the window
			}
			balance = old + 1
			mu.Unlock()
		})
	}
	wg.Wait()
	return assume(balance == 2)
}

func keepInPool(context.Context) error {
	var tokens sync.Pool
	if isFixed {
		tokens.New = func() any { return new(int) }
	}
	tokens.Put(new(int))
	return assume(tokens.Get() != nil)
}

func readOnce(context.Context) error {
	client, server := connectedPair()
	message := []byte("one message")
	must(client.Write(message))
	read := io.Reader.Read
	if isFixed {
		read = io.ReadFull
	}
	return assume(must(read(server, message)) == len(message))
}

func writeBeforeReading(context.Context) error {
	client, server := connectedPair()
	go io.Copy(server, server)
	if isFixed {
		go io.Copy(io.Discard, client)
	}
	_, err := client.Write(make([]byte, 512<<10))
	return assume(err == nil)
}

func replaySegments(ctx context.Context) error {
	dir := must(os.MkdirTemp(dist.Self(ctx).Dir(), ""))
	for _, name := range []string{"1", "2", "3", "4"} {
		must(os.Create(filepath.Join(dir, name))).Close()
	}
	names := must(must(os.Open(dir)).Readdirnames(0))
	if isFixed {
		slices.Sort(names)
	}
	return assume(strings.Join(names, "") == "1234")
}

func noticeChange(ctx context.Context) error {
	f := must(os.CreateTemp(dist.Self(ctx).Dir(), ""))
	before := must(f.Stat())
	time.Sleep(100 * time.Microsecond)
	must(f.WriteString("changed"))
	after := must(f.Stat())
	if isFixed {
		return assume(after.Size() != before.Size())
	}
	return assume(after.ModTime().After(before.ModTime()))
}

func pollOnce(context.Context) error {
	_, err := unix.Poll(nil, 5)
	for isFixed && err == unix.EINTR {
		_, err = unix.Poll(nil, 5)
	}
	return assume(err == nil)
}

func runFaulty(ctx context.Context, kind string) error {
	return map[string]func(context.Context) error{
		"yield": depositTwice, "empty-pool": keepInPool, "short-read": readOnce, "small-buffer": writeBeforeReading,
		"directory-order": replaySegments, "coarse-file-time": noticeChange, "interrupt": pollOnce, "map": writeMapTwice,
		"race": countWithoutLock,
	}[kind](ctx)
}

func writeMapTwice(context.Context) error {
	var wg sync.WaitGroup
	unlocked := make(map[int]bool)
	for i := range 2 {
		wg.Go(func() { unlocked[i] = true })
	}
	wg.Wait()
	return nil
}

var started = func() (now time.Time) {
	if os.Getenv("NO_CLOCK") == "" { // a package that reads the clock makes all its tests depend on the seed
		now = time.Now()
	}
	return now
}()

func startTime(context.Context, struct{}) (time.Time, error) { return started, nil }

// electOldest takes the node that was restarted first for the oldest.
func electOldest(ctx context.Context, c *dist.Cluster) error {
	var wg sync.WaitGroup
	for _, n := range c.Nodes() {
		n.Kill()
		wg.Go(func() { n.Restart(ctx) })
		time.Sleep(25 * time.Millisecond)
		if isFixed {
			wg.Wait()
		}
	}
	wg.Wait()
	return assume(slices.IsSortedFunc(must(dist.CallAll(ctx, c, startTime, struct{}{})), time.Time.Compare))
}

//dist:nodes=4 simulate
func TestVary(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		var err error
		if kind := os.Getenv("WAY"); kind == "slow-start" {
			err = electOldest(t.Context(), dist.Require(t))
		} else if kind == "race-in-trial" {
			dist.Require(t, dist.Nodes(1))
			err = countWithoutLock(t.Context())
		} else {
			err = dist.Do(t.Context(), dist.Require(t, dist.Nodes(1)).Node(0).Try(), runFaulty, kind)
		}
		if err != nil {
			t.Error(err)
		}
	})
}

var isLoaded atomic.Bool

// loadThenWait yields and waits for the disk while it starts. It takes seconds if yields have no budget.
func loadThenWait(ctx context.Context) error {
	var mu sync.Mutex
	f := must(os.CreateTemp(dist.Self(ctx).Dir(), ""))
	f.Sync()
	began := time.Now()
	for range 100_000 {
		mu.Lock()
		mu.Unlock()
	}
	isLoaded.Store(time.Since(began) < 50*time.Millisecond)
	<-ctx.Done()
	return nil
}

func checkLoaded(context.Context) error { return assume(isLoaded.Load()) }

//dist:nodes=1 simulate
func TestYieldsAreShort(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Node(0).Disk().Heal() // so that the node gets a disk
		c.Serve(t.Context(), loadThenWait)
		c.Do(t.Context(), checkLoaded)
	})
}

// heartbeat fails only if its goroutine stays parked for longer than any yield, while another one runs.
func heartbeat(ctx context.Context) error {
	var term atomic.Int64
	go func() {
		for range time.Tick(10 * time.Millisecond) {
			term.Add(1)
		}
	}()
	for range time.Tick(10 * time.Millisecond) {
		if seen := term.Load(); term.Load() > seen+4 && !isFixed {
			panic("a stale term")
		}
	}
	return nil
}

//dist:nodes=1 simulate
func TestDefaultSites(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), heartbeat)
		t.Faults(c)
	})
}

//dist:nodes=1 program=unruly simulate
func TestWithoutSites(t *testing.T) {
	explore.Run(t, func(t *explore.T) { t.Faults(dist.Require(t)) })
}
