//go:build linux

package fusefs

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/testenv"
)

func init() { lives["look"] = look }

// look prints the file system's results for many kinds of calls, in the working directory.
func look(string) error {
	say := func(what string, result ...any) {
		for i, r := range result {
			if err, ok := r.(error); ok {
				if errno := syscall.Errno(0); errors.As(err, &errno) {
					result[i] = errno
				}
			}
		}
		fmt.Printf("%s: %v\n", what, result)
	}
	stat := func(name string) {
		var st unix.Stat_t
		err := unix.Lstat(name, &st)
		say("stat "+name, st.Mode, st.Nlink, st.Size*int64(st.Mode&unix.S_IFREG>>15), err)
	}
	list := func(name string) {
		entries, err := os.ReadDir(name)
		say("list "+name, entries, err)
	}
	say("write", os.WriteFile("a", []byte("one"), 0o640))
	stat("a")
	say("exclusive", func() error { _, err := os.OpenFile("a", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600); return err }())
	f, err := os.OpenFile("a", os.O_APPEND|os.O_WRONLY, 0)
	say("append", err)
	fmt.Fprint(f, "two")
	f.Close()
	read := func(name string) {
		b, err := os.ReadFile(name)
		say("read "+name, string(b), err)
	}
	read("a")
	say("truncate", os.Truncate("a", 4))
	read("a")
	say("link", os.Link("a", "b"))
	stat("b")
	say("rename to itself", os.Rename("a", "b"))
	stat("a")
	say("symlink", os.Symlink("a", "s"))
	stat("s")
	read("s")
	to, err := os.Readlink("s")
	say("readlink", to, err)
	say("mkdir", os.Mkdir("d", 0o750), os.Mkdir("d", 0o750), os.MkdirAll("d/e/f", 0o700))
	stat("d")
	say("rmdir", unix.Rmdir("d"), unix.Rmdir("a"), unix.Unlink("d"))
	say("rename", os.Rename("a", "d/e/a"), os.Rename("nothing", "x"), os.Rename("d", "d/e/d"), os.Rename("b", "d"), os.Rename("d", "b"))
	read("d/e/a")
	say("rename a directory", os.Rename("d/e", "e"))
	read("e/a")
	say("write", os.WriteFile("old", []byte("old"), 0o600), os.WriteFile("new", []byte("new"), 0o600))
	open, err := os.OpenFile("old", os.O_RDWR, 0)
	say("open", err)
	say("replace", os.Rename("new", "old"))
	read("old")
	var st unix.Stat_t
	say("replaced", unix.Fstat(int(open.Fd()), &st), st.Nlink, st.Size)
	_, err = open.WriteAt([]byte("replaced"), 2)
	buf := make([]byte, 20)
	n, _ := open.ReadAt(buf, 0)
	say("still there", err, string(buf[:n]), open.Truncate(1))
	open.Close()
	say("exchange", unix.Renameat2(unix.AT_FDCWD, "old", unix.AT_FDCWD, "e", unix.RENAME_EXCHANGE))
	say("no replace", unix.Renameat2(unix.AT_FDCWD, "old", unix.AT_FDCWD, "e", unix.RENAME_NOREPLACE))
	list(".")
	list("old")
	say("replace a directory", os.Mkdir("empty", 0o700), os.Rename("old", "empty"), os.Mkdir("old", 0o700), unix.Rename("old", "empty"))
	list("empty")

	say("chmod", os.Chmod("b", 0o400))
	stat("b")
	say("xattr", unix.Setxattr("b", "user.x", []byte("1"), 0))
	n, err = unix.Getxattr("b", "user.x", buf)
	say("getxattr", string(buf[:max(n, 0)]), err)
	n, err = unix.Getxattr("b", "user.none", buf)
	say("no xattr", n, err)
	n, err = unix.Listxattr("b", nil)
	say("listxattr", n > 0, err)
	say("removexattr", unix.Removexattr("b", "user.x"), unix.Removexattr("b", "user.x"))
	when := time.Unix(1e9, 5)
	say("utimes", os.Chtimes("b", when, when))
	info, err := os.Stat("b")
	say("time", info.ModTime().Equal(when), err)

	m, err := os.OpenFile("m", os.O_CREATE|os.O_RDWR, 0o600)
	say("create", err, m.Truncate(8192))
	shared, err := unix.Mmap(int(m.Fd()), 0, 8192, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	say("mmap", err)
	copy(shared, "by memory")
	say("msync", unix.Msync(shared, unix.MS_SYNC))
	n, err = m.ReadAt(buf[:9], 0)
	say("read", string(buf[:n]), err)
	m.WriteAt([]byte("by write"), 4096)
	say("in memory", string(shared[4096:4104]))
	say("munmap", unix.Munmap(shared))
	say("allocate", unix.Fallocate(int(m.Fd()), 0, 0, 10000), unix.Fallocate(int(m.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, 3))
	n, err = m.ReadAt(buf[:9], 0)
	say("read", string(buf[:n]), err)
	end, err := m.Seek(0, 2)
	say("end", end, err)
	say("sync", m.Sync(), unix.Fdatasync(int(m.Fd())))
	other, _ := os.Open("m")
	say("lock", unix.Flock(int(m.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.Flock(int(other.Fd()), unix.LOCK_EX|unix.LOCK_NB))
	say("record lock", unix.FcntlFlock(m.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
	dir, _ := os.Open(".")
	say("sync a directory", dir.Sync())
	_, err = m.Write(make([]byte, 3<<20))
	stat("m")
	say("large write", err)

	l, err := net.Listen("unix", "socket")
	say("listen", err)
	c, err := net.Dial("unix", "socket")
	say("dial", err)
	c.Close()
	l.Close()
	say("fifo", unix.Mkfifo("fifo", 0o600))
	stat("fifo")

	for i := range 500 {
		if err := os.WriteFile(fmt.Sprintf("many-%0200d", i), nil, 0o600); err != nil {
			return err
		}
	}
	names, err := filepath.Glob("many-*")
	say("many", len(names), err)
	count := 0
	say("remove all", filepath.WalkDir(".", func(path string, e fs.DirEntry, err error) error { count++; return err }), count)
	var busy sync.WaitGroup
	for i := range 8 { // files under directories that others rename
		busy.Go(func() {
			d := fmt.Sprintf("dir-%d", i)
			os.Mkdir(d, 0o700)
			g, err := os.Create(d + "/x")
			if err != nil {
				say("create", err)
				return
			}
			defer g.Close()
			for range 20 {
				if err := errors.Join(os.Rename(d, d+"'"), os.Rename(d+"'/x", d+"'/y"), os.Rename(d+"'", d), os.Rename(d+"/y", d+"/x")); err != nil {
					say("rename", err)
				}
				if _, err := g.WriteString("x"); err != nil {
					say("write", err)
				}
				if _, err := g.Stat(); err != nil {
					say("fstat", err)
				}
			}
		})
	}
	busy.Wait()
	stat("dir-3/x")
	exe, err := os.ReadFile("/bin/true")
	if err != nil {
		return err
	}
	say("program", os.WriteFile("true", exe, 0o700), exec.Command("./true").Run())
	entries, err := os.ReadDir(".")
	for _, e := range entries {
		if err := os.RemoveAll(e.Name()); err != nil {
			say("remove", err)
		}
	}
	list(".")
	return err
}

// TestSame checks that a disk behaves like a plain directory.
func TestSame(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	b := newBench(t)
	got := strings.Split(b.run("look", ""), "\n")
	p := exec.Command("/proc/self/exe")
	p.Dir, p.Env = t.TempDir(), append(os.Environ(), envLife+"=look")
	out, err := p.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want := strings.Split(string(out), "\n")
	if len(want) < 50 {
		t.Fatalf("too little was tried:\n%s", out)
	}
	if !slices.Equal(got, want) {
		for i := range min(len(got), len(want)) {
			if got[i] != want[i] {
				t.Errorf("line %d on a disk:\n%s\nand directly:\n%s", i+1, got[i], want[i])
			}
		}
		t.Errorf("%d lines, directly %d", len(got), len(want))
	}
}
