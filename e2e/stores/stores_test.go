// Package stores has small stores that save what they acknowledge, most of them with a bug. A power failure must expose each
// bug, and must never blame the correct store.
package stores

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// A store replaces the file "state" with a file that has another number. It may have one bug.
type store struct {
	Wrong string // the bug; "" for none
}

// save returns when a number is durable.
func (s store) save(dir string, number int) (err error) {
	state, fresh := filepath.Join(dir, "state"), filepath.Join(dir, "state.new")
	f, err := os.Create(fresh)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintf(f, "%d\n", number); err != nil {
		return err
	}
	sync := func(name string) {
		if g, e := os.Open(name); e != nil {
			err = errors.Join(err, e)
		} else {
			err = errors.Join(err, g.Sync(), g.Close())
		}
	}
	switch s.Wrong {
	case "does not sync":
	case "renames before it syncs":
		// Any other sync in between makes the name durable before the data.
		err = os.Rename(fresh, state)
		sync(dir)
		return errors.Join(err, f.Sync(), f.Close())
	case "syncs the wrong file":
		sync(dir)
	case "ignores that a sync fails":
		f.Sync()
	default:
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(fresh, state); err != nil {
		return err
	}
	if s.Wrong != "does not sync" {
		sync(dir)
	}
	return err
}

// A job is what a node is asked for: to save numbers from First on.
type job struct {
	Store store
	First int
	Count int // 0: until it is killed
}

func save(ctx context.Context, j job) (struct{}, error) {
	for n := j.First; j.Count == 0 || n < j.First+j.Count; n++ {
		if err := j.Store.save(dist.Self(ctx).Dir(), n); err != nil {
			return struct{}{}, err
		}
		fmt.Println("acknowledged", n)
	}
	return struct{}{}, nil
}

// acknowledged is the last number that a node has acknowledged.
func acknowledged(t *testing.T, n *dist.Node) int {
	t.Helper()
	log, err := os.ReadFile(n.Log())
	if err != nil {
		t.Fatal(err)
	}
	log = log[:bytes.LastIndexByte(log, '\n')+1]
	last := log[bytes.LastIndex(log, []byte("acknowledged ")):]
	number, err := strconv.Atoi(strings.Fields(string(last))[1])
	if err != nil {
		t.Fatal(err)
	}
	return number
}

// kept returns the number that is saved in a node's directory.
func kept(n *dist.Node) (int, error) {
	text, err := os.ReadFile(filepath.Join(n.Dir(), "state"))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// failures repeatedly cuts the power of a node while it saves, and returns the first loss.
func failures(t *testing.T, n *dist.Node, s store, rounds int) error {
	t.Helper()
	ctx := t.Context()
	next := 1
	for round := range rounds {
		go dist.Call(ctx, n, save, job{Store: s, First: next})
		if _, err := n.WaitLog(ctx, fmt.Sprintf(`^acknowledged %d$`, next+round%4)); err != nil {
			t.Fatal(err)
		}
		if err := n.PowerOff(ctx); err != nil {
			t.Fatal(err)
		}
		last := acknowledged(t, n)
		if got, err := kept(n); err != nil || got < last {
			return fmt.Errorf("round %d: %d was acknowledged, and there is %d (%v)", round+1, last, got, err)
		}
		next = last + 2
		if err := n.Restart(ctx); err != nil {
			t.Fatal(err)
		}
	}
	return nil
}

//dist:nodes=1
func TestStoreThatSyncs(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	if err := failures(t, require(t).Node(0), store{}, 20); err != nil {
		t.Error(err)
	}
}

//dist:nodes=3
func TestStoresThatForget(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := require(t)
	for i, wrong := range []string{"does not sync", "renames before it syncs", "syncs the wrong file"} {
		// More time in which the power can fail: on a busy machine, a short delay is over before the
		// disk learns of the kill.
		if err := c.Node(i).Disk().Files("state*").Syncs().Slow(100 * time.Millisecond); err != nil {
			t.Fatal(err)
		}
		err := failures(t, c.Node(i), store{wrong}, 50) // on a busy machine most miss the moment
		if err == nil {
			t.Errorf("a store that %s lost nothing in 50 power failures", wrong)
			continue
		}
		t.Logf("a store that %s: %v", wrong, err)
	}
}

// A store that ignores a failed sync loses what it acknowledges.
//
//dist:nodes=2
func TestFailedSync(t *testing.T) {
	t.Parallel()
	c, ctx := require(t), t.Context()
	for i, s := range []store{{}, {"ignores that a sync fails"}} {
		n := c.Node(i)
		if _, err := dist.Call(ctx, n, save, job{s, 1, 1}); err != nil {
			t.Fatal(err)
		}
		if err := n.Disk().Files("state.new").Syncs().Fail(syscall.EIO); err != nil {
			t.Fatal(err)
		}
		_, err := dist.Call(ctx, n, save, job{s, 2, 1})
		if right := s.Wrong == ""; right != errors.Is(err, syscall.EIO) {
			t.Errorf("%+v: %v", s, err)
		}
		if err := errors.Join(n.Disk().Heal(), n.PowerOff(ctx)); err != nil {
			t.Fatal(err)
		}
		number, err := kept(n)
		if last := acknowledged(t, n); (err == nil && number == last) != (s.Wrong == "") {
			t.Errorf("%+v: %d was acknowledged, and there is %d (%v)", s, last, number, err)
		}
	}
}

//dist:nodes=1
func TestFullDisk(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	if err := n.Disk().Full(); err != nil {
		t.Fatal(err)
	}
	if _, err := dist.Call(ctx, n, save, job{First: 1, Count: 1}); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("on a full disk: %v", err)
	}
	if err := n.Disk().Heal(); err != nil {
		t.Fatal(err)
	}
	if _, err := dist.Call(ctx, n, save, job{First: 1, Count: 1}); err != nil {
		t.Errorf("when there is room again: %v", err)
	}
}

// A correct store loses nothing under a schedule of disk faults.
//
//dist:nodes=3
func TestSchedule(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := require(t)
	last := make([]int, c.Size())
	err := nemesis.Run(t, c, nemesis.Options{
		Rounds:  6,
		Lasting: [2]time.Duration{time.Millisecond, 20 * time.Millisecond},
		During: func(ctx context.Context) error {
			for i, n := range c.Nodes() {
				if !n.Running() {
					continue
				}
				if _, err := dist.Call(ctx, n, save, job{First: last[i] + 1, Count: 2}); err == nil {
					last[i] += 2
				}
			}
			return nil
		},
	},
		nemesis.PowerOff(nemesis.All),
		nemesis.DiskFull(nemesis.Any),
		nemesis.DiskFail(syscall.EIO, nemesis.Minority),
		nemesis.DiskSlow(time.Millisecond, nemesis.Any),
	)
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range c.Nodes() {
		if err := n.PowerOff(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, err := kept(n); err != nil && last[i] > 0 || got < last[i] {
			t.Errorf("%s has %d, and had acknowledged %d (%v)", n.Name(), got, last[i], err)
		}
	}
}

// A program may exit because its disk fails, and the test need not wait for the exit.
//
//dist:nodes=1
func TestEndsForItsDisk(t *testing.T) {
	n, ctx := require(t).Node(0), t.Context()
	if err := n.Disk().Fail(syscall.EIO); err != nil {
		t.Fatal(err)
	}
	if _, err := dist.Call(ctx, n, saveOrEnd, job{First: 1, Count: 1}); !errors.As(err, new(*dist.LostError)) {
		t.Errorf("it did not end: %v", err)
	}
}

func saveOrEnd(ctx context.Context, j job) (struct{}, error) {
	if _, err := save(ctx, j); err != nil {
		os.Exit(1)
	}
	return struct{}{}, nil
}

// A node can have a network and a disk of its own.
//
//dist:nodes=2 ports=any
func TestPartitionWithoutPower(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, ctx := require(t), t.Context()
	if err := c.Isolate(c.Node(0)); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes() {
		if err := failures(t, n, store{}, 3); err != nil {
			t.Errorf("%s: %v", n.Name(), err)
		}
	}
	if _, err := dist.Call(ctx, c.Node(1), save, job{Store: store{"does not sync"}, First: 100, Count: 1}); err != nil {
		t.Fatal(err)
	}
	if err := c.Node(1).PowerOff(ctx); err != nil {
		t.Fatal(err)
	}
	if lost := c.Node(1).Disk().Lost(); len(lost.Names) == 0 {
		t.Errorf("%v", lost)
	}
}
