package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
)

// put writes 64 KiB to a new file, and does not sync it.
func put(ctx context.Context, name string) (struct{}, error) {
	return struct{}{}, os.WriteFile(filepath.Join(dist.Self(ctx).Dir(), name), make([]byte, 64<<10), 0o600)
}

// A schedule fails syncs alone, counts them, and leaves the test's own fault in place.
//
//dist:nodes=1
func TestFaultsOverlap(t *testing.T) {
	c := require(t)
	n := c.Node(0)
	n.Disk().Files("other").Full()
	want := func(ofSave error) func(context.Context) error {
		return func(ctx context.Context) error {
			_, written := dist.Call(ctx, n, put, "state")
			_, saved := dist.Call(ctx, n, save, job{First: 1, Count: 1})
			_, other := dist.Call(ctx, n, put, "other")
			if written != nil || !errors.Is(saved, ofSave) || !errors.Is(other, syscall.ENOSPC) {
				return fmt.Errorf("write: %v; save: %v, want %v; the other file: %v", written, saved, ofSave, other)
			}
			return nil
		}
	}
	if err := nemesis.Run(t, c, nemesis.Options{Rounds: 1, During: want(syscall.EIO), After: want(nil)}, nemesis.DiskFailSyncs(syscall.EIO, nemesis.Any)); err != nil {
		t.Fatal(err)
	}
	if got, want := fmt.Sprint(c.Faults()), "[{disk-full [node-1] 2} {disk-fail [node-1] 1} {restart [node-1] 1}]"; got != want {
		t.Errorf("the faults are %s, want %s", got, want)
	}
}

// Options.Seed decides where writes are torn, although the nodes lose their power in any order.
//
//dist:nodes=3
func TestSeedOfTornWrites(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, ctx := require(t), t.Context()
	survivors := func(seed uint64) (sizes [3]int64) {
		name := fmt.Sprint("file-", len(c.Faults()))
		for _, n := range c.Nodes() {
			if err := os.WriteFile(filepath.Join(n.Dir(), name), nil, 0o600); err != nil { // so the name is durable
				t.Fatal(err)
			}
		}
		if _, err := dist.CallAll(ctx, c, put, name); err != nil {
			t.Fatal(err)
		}
		if err := nemesis.Run(t, c, nemesis.Options{Seed: seed, Rounds: 1, Lasting: [2]time.Duration{1, 1}}, nemesis.PowerOff(nemesis.All)); err != nil {
			t.Fatal(err)
		}
		lost := make(map[string]int64)
		for _, f := range c.Faults() {
			if f.Kind == "power-off" {
				lost[f.Nodes[0]] = f.Hits
			}
		}
		for i, n := range c.Nodes() {
			info, err := os.Stat(filepath.Join(n.Dir(), name))
			if err != nil {
				t.Fatal(err)
			}
			if sizes[i] = info.Size(); sizes[i]+lost[n.Name()] != 64<<10 {
				t.Errorf("%s has kept %d bytes, and the fault has %d hits", n.Name(), sizes[i], lost[n.Name()])
			}
		}
		return sizes
	}
	if first, again, other := survivors(1), survivors(1), survivors(2); first != again || first == other {
		t.Errorf("one seed has left %v and %v bytes, another %v", first, again, other)
	}
}

var opened = make(map[string]*os.File)

// peek reads from a file that it keeps open, as a database does, and returns when it was modified.
func peek(ctx context.Context, name string) (modified time.Time, err error) {
	if opened[name] == nil {
		if opened[name], err = os.Open(filepath.Join(dist.Self(ctx).Dir(), name)); err != nil {
			return modified, err
		}
	}
	if _, err := opened[name].ReadAt(make([]byte, 1), 0); err != nil {
		return modified, err
	}
	info, err := opened[name].Stat()
	if err != nil {
		return modified, err
	}
	return info.ModTime(), nil
}

//dist:nodes=1
func TestReadsFail(t *testing.T) {
	c, ctx := require(t), t.Context()
	n := c.Node(0)
	read := func(name string, want error) time.Time {
		t.Helper()
		modified, err := dist.Call(ctx, n, peek, name)
		if !errors.Is(err, want) {
			t.Errorf("read %s: %v, want %v", name, err, want)
		}
		return modified
	}
	write := func(name string) {
		t.Helper()
		if _, err := dist.Call(ctx, n, put, name); err != nil {
			t.Fatal(err)
		}
	}
	write("cached.db")
	write("log")
	before := read("cached.db", nil)
	n.Disk().Files("*.db").Reads().Fail(syscall.EIO)
	write("new.db")
	read("cached.db", syscall.EIO)
	read("new.db", syscall.EIO)
	read("log", nil)
	n.Disk().Heal()
	if after := read("cached.db", nil); !after.Equal(before) {
		t.Errorf("the file was modified at %v, and now at %v", before, after)
	}
	if f := c.Faults()[0]; f.Hits < 2 { // the kernel may retry
		t.Errorf("%+v after two failed reads", f)
	}
	if err := n.Try().Disk().Reads().Full(); err == nil {
		t.Error("a disk is full for reads")
	}
}

func exit(context.Context, struct{}) (struct{}, error) {
	os.Exit(1)
	return struct{}{}, nil
}

// A server may take until after the heal to give up on a full disk.
//
//dist:nodes=2
func TestExitsAfterTheHeal(t *testing.T) {
	c := require(t)
	started := make(chan *dist.Node, 2)
	nemesis.Run(t, c, nemesis.Options{
		Rounds:  1,
		During:  func(ctx context.Context) error { dist.CallAll(ctx, c, put, "file"); return nil },
		Started: func(_ context.Context, n *dist.Node) error { started <- n; return nil },
		After: func(ctx context.Context) error {
			c.Node(1).Kill()
			dist.Call(ctx, c.Node(0), exit, struct{}{})
			<-started
			return nil
		},
	}, nemesis.DiskFull(nemesis.All))
	if !c.Node(0).Running() || c.Node(1).Running() {
		t.Errorf("only the node that has exited by itself should be back: %v", c.Faults())
	}
}
