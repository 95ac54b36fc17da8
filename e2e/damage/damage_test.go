//go:build linux || darwin

package damage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/testenv"
)

func write(t testing.TB, n *dist.Node, name, text string) {
	t.Helper()
	if err := n.WriteFile(t.Context(), name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func read(t testing.TB, n *dist.Node, name string) string {
	t.Helper()
	data, err := n.ReadFile(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

//dist:nodes=1
func TestDamage(t *testing.T) {
	j := judged(t, "")
	c := dist.Require(j)
	n := c.Node(0)
	for _, name := range []string{"wal/9", "wal/10", "msgs/1.blk"} {
		write(t, n, name, "0123456789")
	}
	n.Kill()
	n.Disk().Files("*.blk").Offset(2).FlipBits(8)
	n.Disk().Files("wal/*").Truncate(3)
	n.Disk().Files(filepath.Join(n.Dir(), "wal", "9")).Offset(4).Truncate(0)
	if got, want := read(t, n, "msgs/1.blk")+" "+read(t, n, "wal/9")+" "+read(t, n, "wal/10"), "01\xcd3456789 0123 0123456"; got != want {
		t.Errorf("the files have %q, want %q", got, want)
	}
	if got, want := fmt.Sprint(c.Faults()[1:]), "[{flip-bits [node-1] 8} {truncate [node-1] 3} {truncate [node-1] 6}]"; got != want {
		t.Errorf("the faults are %s, want %s", got, want)
	}
	for _, want := range []string{"msgs/1.blk at offset 2 (xor 0xff)", "wal/10 at offset 7 (3 bytes removed)", "DIST_SEED="} {
		if !strings.Contains(j.logs, want) {
			t.Errorf("the log lacks %q", want)
		}
	}
}

// The seed of the test repeats the damage, and so does the saved op under another seed.
func TestRepeats(t *testing.T) {
	var saved []byte
	run := func(seed string, replay bool) (files string) {
		t.Run(seed, func(t *testing.T) {
			c := dist.Require(t, dist.Nodes(1))
			n, in := c.Node(0), private.Get(c).Seeded(fault.NewSeeds(uint64(len(seed)), 0))
			write(t, n, "a", strings.Repeat("a", 1000))
			write(t, n, "b", strings.Repeat("b", 1000))
			ops := []fault.Op{{Kind: fault.Kill, Nodes: []string{n.Name()}}, {Kind: fault.FlipBits, Nodes: []string{n.Name()}, Args: fault.Args{Bits: 5}}}
			if replay {
				if err := json.Unmarshal(saved, &ops[1]); err != nil {
					t.Fatal(err)
				}
			}
			for _, op := range ops {
				in.Apply(t.Context(), op)
			}
			if saved == nil {
				saved, _ = json.Marshal(in.Applied()[1].Op)
			}
			files = read(t, n, "a") + read(t, n, "b")
		})
		return files
	}
	if first := run("one", false); first != run("one", false) || first == run("another", false) || first != run("another", true) {
		t.Error("the damage does not follow from the seed of the op")
	}
}

//dist:nodes=1
func TestRefused(t *testing.T) {
	c := dist.Require(judged(t, "the node has db"))
	n := c.Node(0).Try()
	write(t, n, "db", "data")
	outside := filepath.Join(filepath.Dir(n.Dir()), "outside")
	if err := os.WriteFile(outside, []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantError(t, n.Disk().FlipBits(1), "the node is running")
	n.Pause()
	wantError(t, n.Disk().Truncate(1), "the node is paused")
	n.Kill()
	wantError(t, n.Disk().FlipBits(0), "pass a number from 1")
	wantError(t, n.Disk().FlipBits(33), "none that matches has 5 bytes of data: db (4 of 4 bytes")
	wantError(t, n.Disk().Truncate(0), "pass the number of bytes")
	wantError(t, n.Disk().Offset(-1).FlipBits(1), "must not be negative")
	wantError(t, n.Disk().Files("[").FlipBits(1), "syntax error")
	wantError(t, n.Disk().Syncs().FlipBits(1), "select by Files and Offset only")
	for _, pattern := range []string{"../outside", "..", "../*", outside} {
		wantError(t, n.Disk().Files(pattern).FlipBits(1), "no file to damage")
	}
	c.Node(0).Disk().Files("*.blk").FlipBits(1)
	if len(c.Faults()) != 2 || read(t, n, "db") != "data" {
		t.Errorf("something was damaged: %v", c.Faults())
	}
}

func TestExcuse(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	damage := func(t testing.TB, n *dist.Node) {
		add(t, n, "value")
		n.Kill()
		n.Disk().Files("data").Offset(0).FlipBits(1)
	}
	const unnoticed = "DIST-NODE-EXIT-UNNOTICED"
	for _, test := range []struct {
		name, reaction, failure string
		run                     func(t testing.TB, a, b *dist.Node)
	}{
		{"refusal", "refuse", "", func(t testing.TB, a, _ *dist.Node) {
			damage(t, a)
			for range 2 {
				if lost, ok := errors.AsType[*dist.LostError](a.Restart(t.Context())); !ok || !strings.Contains(fmt.Sprint(lost.Log), "checksum mismatch") {
					t.Errorf("the error of Restart is %v", lost)
				}
			}
		}},
		{"never ready", "hang", "", func(t testing.TB, a, _ *dist.Node) {
			damage(t, a)
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			if a.Restart(ctx) == nil {
				t.Error("it is ready")
			}
		}},
		{"panics of later processes", "exit", "", func(t testing.TB, a, _ *dist.Node) {
			damage(t, a)
			for range 2 {
				a.Restart(t.Context())
				crash(t, a)
			}
		}},
		{"not of another node", "exit", unnoticed, func(t testing.TB, a, b *dist.Node) {
			damage(t, a)
			crash(t, b)
		}},
		{"not of an earlier process", "exit", unnoticed, func(t testing.TB, a, _ *dist.Node) {
			add(t, a, "value")
			crash(t, a)
			a.Disk().Files("data").FlipBits(1)
			a.Restart(t.Context())
		}},
		{"not without a hit", "exit", unnoticed, func(t testing.TB, a, _ *dist.Node) {
			a.Kill()
			a.Try().Disk().Files("data").FlipBits(1) // which is empty
			a.Restart(t.Context())
			crash(t, a)
		}},
		{"not of a refusal without damage", "refuse", "checksum mismatch", func(t testing.TB, a, b *dist.Node) {
			damage(t, a)
			write(t, b, "data", "nonsense")
			b.Restart(t.Context())
		}},
		{"until Replace", "exit", "", func(t testing.TB, a, _ *dist.Node) {
			damage(t, a)
			a.Restart(t.Context())
			crash(t, a)
			a.Replace(t.Context())
		}},
		{"not after Replace", "exit", unnoticed, func(t testing.TB, a, _ *dist.Node) {
			damage(t, a)
			a.Replace(t.Context())
			crash(t, a)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := dist.Require(judged(t, test.failure), dist.Nodes(2), dist.Program("store"), dist.Env("ON_DAMAGE="+test.reaction))
			test.run(t, c.Node(0), c.Node(1))
		})
	}
}

// Even a program that keeps its data between tests does not keep its damage, nor the excuse.
func TestNextLease(t *testing.T) {
	testenv.NeedExtended(t)
	t.Run("damage", func(t *testing.T) {
		n := dist.Require(t, dist.Nodes(1), dist.Program("kept"), dist.Env("ON_DAMAGE=ignore")).Node(0)
		add(t, n, "value")
		n.Kill()
		n.Disk().Files("data").FlipBits(1)
		n.Restart(t.Context())
	})
	t.Run("next", func(t *testing.T) {
		n := dist.Require(judged(t, "DIST-NODE-EXIT-UNNOTICED"), dist.Nodes(1), dist.Program("kept"), dist.Env("ON_DAMAGE=ignore")).Node(0)
		wantValues(t, n, "")
		n.Restart(t.Context())
		crash(t, n)
	})
}

//dist:nodes=1 program=store group=program
//dist:nodes=1 program=store group=late late
//dist:nodes=1 group=binary
func TestReplace(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	for _, n := range c.Nodes() {
		for _, before := range []func() error{func() error { return nil }, n.Pause, n.Kill} {
			write(t, n, "old/file", "old")
			before()
			n.Replace(ctx)
			if _, err := n.ReadFile(ctx, "old/file"); !errors.Is(err, os.ErrNotExist) || !n.Running() {
				t.Errorf("%s: running: %t; its old file: %v", n.Name(), n.Running(), err)
			}
			if n.Name() == "binary-1" {
				continue
			}
			if got, want := read(t, n, "name")+read(t, n, "init"), n.Name()+"\nonce\n"; got != want {
				t.Errorf("its files have %q, want %q", got, want)
			}
			wantValues(t, n, "")
			add(t, n, "value")
			n.Restart(ctx)
			wantValues(t, n, "value")
		}
	}
	if log, _ := os.ReadFile(c.Group("program").Node(0).Log()); strings.Count(string(log), "serving") != 7 {
		t.Errorf("the log does not have all 7 processes:\n%s", log)
	}
}

//dist:nodes=1
func TestReplaceLeavesLinkedFiles(t *testing.T) {
	n, outside := dist.Require(t).Node(0), t.TempDir()
	dir := n.Dir()
	if err := errors.Join(os.WriteFile(outside+"/file", []byte("data"), 0o600), os.Remove(dir), os.Symlink(outside, dir)); err != nil {
		t.Fatal(err)
	}
	n.Kill()
	wantError(t, n.Try().Disk().FlipBits(1), "no longer a directory")
	n.Replace(t.Context())
	if data, err := os.ReadFile(outside + "/file"); string(data) != "data" {
		t.Errorf("the file outside has %q, %v", data, err)
	}
}

// Permissions do not stop root, so only an ordinary user's run shows this.
//
//dist:nodes=1
func TestReplaceReadOnlyDirectories(t *testing.T) {
	n, outside := dist.Require(t).Node(0), t.TempDir()
	write(t, n, "snap/hidden/file", "data")
	snap := filepath.Join(n.Dir(), "snap")
	if err := errors.Join(os.Symlink(outside, snap+"/link"), os.Chmod(outside, 0o500), os.Chmod(snap+"/hidden", 0), os.Chmod(snap, 0o500)); err != nil {
		t.Fatal(err)
	}
	n.Replace(t.Context())
	if _, err := os.Lstat(snap); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory is still there: %v", err)
	}
	if info, err := os.Stat(outside); err != nil || info.Mode().Perm() != 0o500 {
		t.Errorf("the directory outside has changed: %v, %v", info, err)
	}
}
