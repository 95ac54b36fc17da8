package explore_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/testenv"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// A store is a toy that works in the current directory. It panics on errors that it does not expect.
type store struct {
	name   string
	fill   func(ctx context.Context, ack func(int))
	verify func(ctx context.Context, acked []string) error
	fails  string // the models that must find its bug; of the others, only reorder may; "" if it has no bug
	relies bool   // the store relies on an unrelated sync
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func open(name string, flags int) *os.File {
	return must(os.OpenFile(name, os.O_RDWR|os.O_CREATE|flags, 0o600))
}

func fsync(name string) {
	f := must(os.Open(name))
	check(errors.Join(f.Sync(), f.Close()))
}

func write(name string, data []byte) { check(os.WriteFile(name, data, 0o600)) }

// value returns n bytes that identify write i.
func value(i, n int) []byte { return bytes.Repeat([]byte{byte('0' + i)}, n) }

// twice fills a store with two writes.
func twice(put func(i int)) func(context.Context, func(int)) {
	return func(_ context.Context, ack func(int)) {
		for i := 1; i <= 2; i++ {
			put(i)
			ack(i)
		}
	}
}

// replaceThen replaces a file without a sync of its directory, and does something else before each Ack.
func replaceThen(f func(i int)) func(context.Context, func(int)) {
	return twice(func(i int) {
		write("new", value(i, 600))
		fsync("new")
		check(os.Rename("new", "state"))
		f(i)
	})
}

// holds verifies that the first existing file among names has a complete value that is not stale.
func holds(size int, names ...string) func(context.Context, []string) error {
	return func(_ context.Context, acked []string) error {
		for _, name := range names {
			data, err := os.ReadFile(name)
			switch {
			case errors.Is(err, os.ErrNotExist):
			case len(acked) == 0 || bytes.Equal(data, value(len(acked), size)) || bytes.Equal(data, value(len(acked)+1, size)):
				return nil
			default:
				return fmt.Errorf("%s is damaged or stale: %d bytes after %d writes", must(filepath.Abs(name)), len(data), len(acked))
			}
		}
		if len(acked) > 0 {
			return errors.New("there is no file")
		}
		return nil
	}
}

// logged verifies that the log has a line for each key.
func logged(_ context.Context, acked []string) error {
	data, _ := os.ReadFile("log")
	for _, key := range acked {
		if !slices.Contains(strings.Split(string(data), "\n"), key) {
			return fmt.Errorf("key %s is lost", key)
		}
	}
	return nil
}

func appendLine(i, flags int) {
	f := open("log", os.O_APPEND|flags)
	must(fmt.Fprintln(f, i))
	check(f.Close())
}

// mapped maps a new file, whose name and size are durable.
func mapped(name string, size int) []byte {
	f := open(name, 0)
	defer f.Close()
	check(f.Truncate(int64(size)))
	fsync(".")
	return must(unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
}

// marked verifies that byte i*stride of the table is set for each key i.
func marked(stride int64) func(context.Context, []string) error {
	return func(_ context.Context, acked []string) error {
		for _, key := range acked {
			b := []byte{0}
			if open("table", 0).ReadAt(b, int64(must(strconv.Atoi(key)))*stride); b[0] == 0 {
				return fmt.Errorf("key %s is lost", key)
			}
		}
		return nil
	}
}

var stores = []store{
	{name: "replaces atomically", verify: holds(600, "state"), fill: twice(func(i int) {
		write("new", value(i, 600))
		fsync("new")
		check(os.Rename("new", "state"))
		fsync(".")
	})},
	{name: "sets a time", fill: twice(func(i int) {
		write("new", value(i, 600))
		check(os.Chtimes("new", time.Time{}, time.Unix(1e9, 0)))
		fsync("new")
		check(os.Rename("new", "state"))
		fsync(".")
	}), verify: func(ctx context.Context, acked []string) error {
		if info, err := os.Stat("state"); err == nil && info.ModTime().Unix() != 1e9 {
			return fmt.Errorf("modified at %v", info.ModTime())
		}
		return holds(600, "state")(ctx, acked)
	}},
	{name: "rewrites in place, and is emptied in the end", fails: "kill", fill: func(ctx context.Context, ack func(int)) {
		for i, size := range []int{100, 100, 0} {
			write("state", value(i+1, size))
			fsync("state")
			ack(i + 1)
		}
	}, verify: func(ctx context.Context, acked []string) error {
		if len(acked) >= 2 { // it may be empty
			return nil
		}
		return holds(100, "state")(ctx, acked)
	}},
	{name: "does not sync the rename", fails: "power", verify: holds(600, "state"), fill: twice(func(i int) {
		write("new", value(i, 600))
		fsync("new")
		check(os.Rename("new", "state"))
	})},
	{name: "overwrites a log after the rename", fails: "power", verify: holds(600, "state"), fill: replaceThen(func(i int) {
		f := open("store", 0)
		must(f.WriteString("o"))
		check(unix.Fdatasync(int(f.Fd())))
	})},
	{name: "appends to a log after the rename", relies: true, verify: holds(600, "state"), fill: replaceThen(func(i int) { appendLine(i, os.O_SYNC) })},
	{name: "creates a file after the rename", relies: true, verify: holds(600, "state"), fill: replaceThen(func(i int) {
		check(open(strconv.Itoa(i), 0).Sync())
	})},
	{name: "syncs the wrong directory", relies: true, verify: holds(600, "state"), fill: replaceThen(func(int) {
		os.Mkdir("other", 0o700)
		fsync("other")
	})},
	{name: "syncs the file after the rename", verify: holds(600, "state"), fill: replaceThen(func(int) { fsync("state") })},
	{name: "calls syncfs", verify: logged, fill: twice(func(i int) {
		appendLine(i, 0)
		check(unix.Syncfs(int(open("log", 0).Fd())))
	})},
	{name: "does not sync an unlink", relies: true, fill: func(_ context.Context, ack func(int)) {
		check(open("intent", 0).Sync())
		check(os.Remove("intent"))
		appendLine(1, os.O_SYNC)
		ack(1)
	}, verify: func(_ context.Context, acked []string) error {
		if _, err := os.Stat("intent"); err == nil && len(acked) > 0 {
			return errors.New("the intent is back")
		}
		return nil
	}},
	{name: "renames before it syncs", fails: "names", verify: holds(600, "state"), fill: twice(func(i int) {
		write("new", value(i, 600))
		check(os.Rename("new", "state"))
		fsync("state")
	})},
	{name: "unlinks before it syncs", fails: "power names", verify: holds(600, "1", "2"), fill: twice(func(i int) {
		write(strconv.Itoa(i), value(i, 600))
		os.Remove(strconv.Itoa(i - 1))
		fsync(strconv.Itoa(i))
	})},
	{name: "truncates and rewrites", fails: "kill torn", verify: holds(600, "state"), fill: twice(func(i int) {
		write("state", value(i, 600))
		fsync("state")
	})},
	{name: "overwrites one sector", verify: holds(512, "state"), fill: twice(func(i int) {
		must(open("state", 0).Write(value(i, 512)))
		fsync("state")
	})},
	{name: "overwrites two blocks", fails: "torn", verify: holds(8192, "state"), fill: twice(func(i int) {
		must(open("state", 0).Write(value(i, 8192)))
		fsync("state")
	})},
	{name: "commits without a barrier", fails: "reorder", fill: twice(func(i int) {
		f := open("state", 0)
		must(f.WriteAt(value(i, 1), 0))
		must(f.WriteAt(value(i, 1), 4096))
		check(f.Sync())
	}), verify: func(context.Context, []string) error {
		if data, _ := os.ReadFile("state"); len(data) > 4096 && data[4096] > data[0] {
			return errors.New("the commit is there without its data")
		}
		return nil
	}},
	{name: "trusts that an append is atomic", fails: "torn", fill: twice(func(i int) {
		must(open("log", os.O_APPEND).Write(value(i, 300)))
		fsync("log")
	}), verify: func(context.Context, []string) error {
		if data, _ := os.ReadFile("log"); len(data)%300 != 0 {
			return errors.New("half a record")
		}
		return nil
	}},
	{name: "appends without fsync", fails: "power names", verify: logged, fill: twice(func(i int) { appendLine(i, 0) })},
	{name: "appends with O_SYNC", verify: logged, fill: twice(func(i int) { appendLine(i, os.O_SYNC) })},
	{name: "appends from goroutines", verify: logged, fill: func(_ context.Context, ack func(int)) {
		var wg sync.WaitGroup
		for i := range 4 {
			wg.Go(func() {
				appendLine(i, 0)
				fsync("log")
				ack(i)
			})
		}
		wg.Wait()
		appendLine(4, os.O_SYNC) // all Acks may have followed the last sync
		ack(4)
	}},
	{name: "syncs a sparse mapping of 1 GiB", verify: marked(1 << 28), fill: func(_ context.Context, ack func(int)) {
		table := mapped("table", 1<<30)
		for i := range 3 {
			table[i<<28] = 1
			check(unix.Msync(table, unix.MS_SYNC))
			ack(i)
		}
	}},
	{name: "does not sync a mapping", fails: "power", verify: marked(4096), fill: func(_ context.Context, ack func(int)) {
		table := mapped("table", 3*4096)
		for i := range 3 {
			table[i*4096] = 1
			ack(i)
		}
	}},
	// The disk sees the log's entry before the store that it points to. A kill never would.
	{name: "points to a mapping that is not synced", fails: "power", fill: func(_ context.Context, ack func(int)) {
		table := mapped("table", 3*4096)
		ack(0) // a later Ack would attribute these states to the power model
		for i := range 2 {
			table[i*4096] = 1
			appendLine(i, 0)
			fsync("log")
		}
	}, verify: func(ctx context.Context, _ []string) error {
		data, _ := os.ReadFile("log")
		return marked(4096)(ctx, strings.Fields(string(data)))
	}},
	{name: "has a bad byte in a mapping at an Ack", fails: "kill", fill: func(_ context.Context, ack func(int)) {
		table := mapped("table", 4096)
		table[0] = 1
		ack(0)
		table[0] = 0
	}, verify: func(context.Context, []string) error {
		if data, _ := os.ReadFile("table"); bytes.Contains(data, []byte{1}) {
			return errors.New("the bad byte")
		}
		return nil
	}},
	{name: "stores to a mapping from a goroutine", fails: "reorder", fill: func(_ context.Context, ack func(int)) {
		table := mapped("table", 2*4096)
		first, second := (*atomic.Int64)(unsafe.Pointer(&table[0])), (*atomic.Int64)(unsafe.Pointer(&table[4096]))
		var stop atomic.Bool
		var wg sync.WaitGroup
		defer wg.Wait()
		defer stop.Store(true)
		wg.Go(func() {
			for !stop.Load() {
				second.Store(first.Add(1))
			}
		})
		for i := range 3 {
			for n := first.Load(); first.Load() < n+2; {
				runtime.Gosched()
			}
			ack(i)
		}
	}, verify: func(context.Context, []string) error { // the pages of one flush are not written at the same moment
		if data, _ := os.ReadFile("table"); len(data) > 0 && binary.NativeEndian.Uint64(data)-binary.NativeEndian.Uint64(data[4096:]) > 1 {
			return errors.New("the counters are apart")
		}
		return nil
	}},
	{name: "writes 3 MB at once", verify: holds(3_200_000, "state"), fill: func(_ context.Context, ack func(int)) {
		write("new", value(1, 3_200_000))
		fsync("new")
		check(os.Rename("new", "state"))
		fsync(".")
		ack(1)
	}},
	{name: "uses all kinds of names", fill: func(_ context.Context, ack func(int)) {
		check(os.Mkdir("new", 0o750))
		temporary := must(unix.Open("new", unix.O_TMPFILE|unix.O_RDWR, 0o640))
		must(unix.Write(temporary, []byte("data")))
		check(unix.Fsync(temporary))
		check(unix.Linkat(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", temporary), unix.AT_FDCWD, "new/a\xff", unix.AT_SYMLINK_FOLLOW))
		check(os.Link("new/a\xff", "new/b"))
		check(os.Symlink(must(filepath.Abs("dir/b")), "link")) // needs the same path in verify
		check(unix.Mkfifo("new/fifo", 0o600))
		unix.Setxattr("new/b", "user.version", []byte("2"), 0) // not on every file system
		if _, err := unix.Getxattr("new/b", "user.version", nil); err == nil {
			write("has attributes", nil)
		}
		fsync("new")
		check(os.Rename("new", "dir"))
		check(os.Chmod("dir", 0o500))
		fsync(".")
		ack(1)
		check(os.Chmod("dir", 0o700))
	}, verify: func(_ context.Context, acked []string) error {
		if len(acked) == 0 {
			return nil
		}
		a, b, fifo := must(os.Stat("dir/a\xff")), must(os.Stat("link")), must(os.Stat("dir/fifo"))
		if !os.SameFile(a, b) || a.Mode() != 0o640 || string(must(os.ReadFile("link"))) != "data" || fifo.Mode()&os.ModeNamedPipe == 0 {
			return fmt.Errorf("a: %v, b: %v, fifo: %v", a, b, fifo)
		}
		if _, err := os.Stat("has attributes"); err == nil {
			must(unix.Getxattr("link", "user.version", nil))
		}
		return nil
	}},
}

// chosen enters the node's directory, and returns the store that the test has named there. That file is in every
// state, like every file that existed before Crashes was called.
func chosen(ctx context.Context) store {
	check(os.Chdir(dist.Self(ctx).Dir()))
	name := string(must(os.ReadFile("store")))
	all := slices.Concat(stores, misbehaving)
	return all[slices.IndexFunc(all, func(s store) bool { return s.name == name })]
}

func fill(ctx context.Context, _ struct{}) (struct{}, error) {
	syscall.Umask(0o022)
	chosen(ctx).fill(ctx, func(i int) { explore.Ack(ctx, strconv.Itoa(i)) })
	return struct{}{}, nil
}

var verified bool // verify has run in this process

func verify(ctx context.Context, acked []string) (struct{}, error) {
	if verified {
		return struct{}{}, errors.New("the process is not new")
	}
	verified = true
	return struct{}{}, chosen(ctx).verify(ctx, acked)
}

//dist:nodes=1
func TestStores(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, s := range stores {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			if err := nettrace.Available(); err != nil && s.name == "calls syncfs" {
				t.Skip(err)
			}
			r := sweep(t, s.name)
			var models []string
			for _, m := range []string{"kill", "power", "names", "torn", "reorder"} {
				if r.points(m) > 0 && (m != "reorder" || models == nil) {
					models = append(models, m)
				}
			}
			if got := strings.Join(models, " "); got != s.fails || s.fails == "" && len(r.errors) > 0 {
				t.Errorf("found by %q, want %q:\n%s", got, s.fails, r)
			}
			if log := strings.Join(r.logs, "\n"); strings.Contains(log, "relies on an unrelated sync") != s.relies ||
				s.relies && !regexp.MustCompile(`undone: .*(rename new to state|remove intent)`).MatchString(log) {
				t.Errorf("relies on an unrelated sync: want %t, got\n%s", s.relies, log)
			}
			if text := r.String(); strings.Contains(text, "panic") || strings.Contains(text, "even without") || strings.Contains(text, "explore.Crashes:") {
				t.Errorf("another failure than the store's bug:\n%s", r)
			}
		})
	}
}
