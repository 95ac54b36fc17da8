//go:build linux

package fusefs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
)

func init() {
	// write NAME TEXT overwrites a file, without a sync
	lives["write"] = func(arg string) error {
		name, text, _ := strings.Cut(arg, " ")
		f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = f.WriteString(text)
		return err
	}
	lives["sync"] = func(name string) error {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		return f.Sync()
	}
	// errors prints the errors of calls
	lives["errors"] = func(string) error {
		say := func(what string, err error) {
			errno := syscall.Errno(0)
			errors.As(err, &errno)
			fmt.Printf("%s %d\n", what, int(errno))
		}
		say("create", os.WriteFile("new", nil, 0o600))
		say("mkdir", os.Mkdir("d", 0o700))
		f, err := os.OpenFile("old", os.O_RDWR, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt([]byte("x"), 0)
		say("overwrite", err)
		_, err = f.WriteAt([]byte("long"), 1)
		say("append", err)
		say("sync", f.Sync())
		say("read", func() error { _, err := os.ReadFile("old"); return err }())
		return nil
	}
}

// mustFail runs a life (see lives) that must exit with an error.
func (b *bench) mustFail(life, arg, text string) {
	b.t.Helper()
	p := b.start(life, arg)
	if err := p.Wait(); err == nil || !strings.Contains(p.out.String(), text) {
		b.t.Errorf("%s %s: %v %s", life, arg, err, &p.out)
	}
}

func (b *bench) setFaults(f ...volume.Fault) {
	b.t.Helper()
	if err := b.SetFaults(f); err != nil {
		b.t.Fatal(err)
	}
}

// What a failed sync should have written is lost, although the next one succeeds.
func TestFailedSync(t *testing.T) {
	b := newBench(t)
	for _, c := range []struct {
		again bool // the data are written once more after the failure
		want  string
	}{{false, "old"}, {true, "new"}} {
		b.run("write", "f old")
		b.run("sync", "f")
		b.run("write", "f new")
		b.setFaults(volume.Fault{Ops: volume.Sync, Errno: unix.EIO})
		b.mustFail("sync", "f", unix.EIO.Error())
		b.setFaults()
		if c.again {
			b.run("write", "f new")
		}
		b.run("sync", "f")
		if got, err := os.ReadFile(b.dir + "/f"); string(got) != "new" {
			t.Errorf("before the power failure: %q, %v", got, err)
		}
		lost, err := b.PowerOff(0)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(b.dir + "/f"); string(got) != c.want {
			t.Errorf("written again: %v: %q, %v; %v", c.again, got, err, lost)
		}
	}
	// The same for what was appended.
	b.run("write", "g new")
	b.setFaults(volume.Fault{Files: "g", Errno: unix.EIO, Ops: volume.Sync})
	b.mustFail("sync", "g", unix.EIO.Error())
	b.setFaults()
	b.run("sync", "g")
	if _, err := b.PowerOff(0); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(b.dir + "/g"); string(got) != "\x00\x00\x00" {
		t.Errorf("appended: %q, %v", got, err)
	}
}

func TestFaults(t *testing.T) {
	b := newBench(t)
	const noSpace, io = int(unix.ENOSPC), int(unix.EIO)
	for _, c := range []struct {
		faults []volume.Fault
		want   [6]int // create, mkdir, overwrite, append, sync, read
	}{
		{nil, [6]int{}},
		{[]volume.Fault{{Full: true}}, [6]int{noSpace, noSpace, 0, noSpace}},
		{[]volume.Fault{{Full: true, Files: "new"}}, [6]int{noSpace}},
		{[]volume.Fault{{Errno: unix.EIO, Ops: volume.Write}}, [6]int{io, io, io, io}},
		{[]volume.Fault{{Errno: unix.EIO, Ops: volume.Sync}}, [6]int{4: io}},
		{[]volume.Fault{{Errno: unix.EIO, Files: "o*"}}, [6]int{0, 0, io, io, io, io}},
		{[]volume.Fault{{Errno: unix.EROFS, Files: "d"}, {Errno: unix.EIO, Files: "none"}}, [6]int{1: int(unix.EROFS)}},
	} {
		for _, name := range []string{"new", "d"} {
			if err := os.RemoveAll(filepath.Join(b.dir, name)); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(b.dir+"/old", []byte("old"), 0o600); err != nil {
			t.Fatal(err)
		}
		b.setFaults(c.faults...)
		want := ""
		for i, what := range []string{"create", "mkdir", "overwrite", "append", "sync", "read"} {
			want += fmt.Sprintf("%s %d\n", what, c.want[i])
		}
		if got := b.run("errors", ""); got != want {
			t.Errorf("%+v:\n%s\nand not\n%s", c.faults, got, want)
		}
	}
}

// A process that waits for its disk can be killed, whether or not the disk is served.
func TestKilledWhileItWaits(t *testing.T) {
	b := newBench(t)
	b.run("write", "f x")
	for _, abort := range []bool{false, true} {
		b.setFaults(volume.Fault{Delay: time.Hour})
		p := b.start("write", "f x")
		b.waits(p)
		begin := time.Now()
		if abort {
			b.Abort()
		} else {
			p.Process.Kill()
		}
		p.Wait()
		if took := time.Since(begin); took > 5*time.Second {
			t.Errorf("aborted: %v: it ended after %v", abort, took)
		}
	}
}

// waits returns when a process waits for the answer of its disk.
func (b *bench) waits(p *process) {
	b.t.Helper()
	for range 2000 {
		for _, task := range must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/syscall", p.Process.Pid))) {
			text, _ := os.ReadFile(task)
			var call int
			if _, err := fmt.Sscan(string(text), &call); err == nil && (call == unix.SYS_PWRITE64 || call == unix.SYS_WRITE) {
				return
			}
		}
		time.Sleep(time.Millisecond)
	}
	b.t.Fatal("it does not wait for its disk")
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A disk whose server was killed cannot say what was synced.
func TestServerIsGone(t *testing.T) {
	b := newBench(t)
	b.run("write", "f x")
	b.Abort()
	if _, err := b.PowerOff(0); err == nil || !strings.Contains(err.Error(), "has exited") {
		t.Error(err)
	}
	b.run("write", "f x") // on a new one
}

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{"", "a/b", true},
		{"b", "a/b", true},
		{"a", "a/b", true},
		{"a/*", "a/b", true},
		{"a/*", "a/b/c", true},
		{"a/*", "c/a/b", false},
		{"*.log", "a/b.log", true},
		{"*.log", "a/b.logs", false},
		{"a", "b", false},
		{"a", "", false},
	} {
		f := volume.Fault{Files: c.pattern}
		if got := f.Matches(c.name); got != c.want {
			t.Errorf("%q selects %q: %v", c.pattern, c.name, got)
		}
	}
}
