//go:build linux

package fusefs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
)

func init() { lives["script"] = func(arg string) error { return script(".", arg) } }

// script runs commands of the form "VERB FILE [OFFSET LENGTH BYTE]" or "VERB FILE OTHER", separated
// by semicolons.
func script(dir, text string) error {
	for line := range strings.SplitSeq(text, ";") {
		if words := strings.Fields(line); len(words) > 0 {
			if err := command(dir, append(words, "", "", "")); err != nil {
				return fmt.Errorf("%s: %w", line, err)
			}
		}
	}
	return nil
}

func command(dir string, words []string) error {
	verb, name, other := words[0], filepath.Join(dir, words[1]), filepath.Join(dir, words[2])
	number := func(i int) int64 { n, _ := strconv.ParseInt(words[i], 0, 64); return n }
	off, size := number(2), number(3)
	data := func() []byte { return bytes.Repeat([]byte{byte(number(4))}, int(size)) }
	switch verb {
	case "mkdir":
		return os.Mkdir(name, 0o700)
	case "rm":
		return os.RemoveAll(name)
	case "mv":
		return os.Rename(name, other)
	case "ln":
		return os.Link(name, other)
	case "exchange":
		return unix.Renameat2(unix.AT_FDCWD, name, unix.AT_FDCWD, other, unix.RENAME_EXCHANGE)
	case "create": // FILE MODE
		return unix.Mknod(name, unix.S_IFREG|uint32(off), 0)
	case "chmod":
		return unix.Chmod(name, uint32(off))
	case "fdatasync":
		return withFile(name, unix.Fdatasync)
	case "syncfs":
		return withFile(name, unix.Syncfs)
	case "sync-all":
		unix.Sync()
		return nil
	case "writeback":
		return withFile(name, func(fd int) error {
			return unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
		})
	case "sync":
		return lives["sync"](name)
	case "tmpfile", "tmpfile-sync":
		fd := must(unix.Open(dir, unix.O_TMPFILE|unix.O_RDWR, 0o600))
		defer unix.Close(fd)
		check(pwrite(fd, data(), off))
		if verb == "tmpfile-sync" {
			check(unix.Fsync(fd))
		}
		return unix.Linkat(unix.AT_FDCWD, fdPath(fd), unix.AT_FDCWD, name, unix.AT_SYMLINK_FOLLOW)
	}
	flags := map[string]int{"osync": unix.O_SYNC, "dsync": unix.O_DSYNC, "dsync-fsync": unix.O_DSYNC, "direct": unix.O_DIRECT | unix.O_SYNC, "direct-read": unix.O_DIRECT}[verb]
	fd, err := unix.Open(name, unix.O_CREAT|unix.O_RDWR|flags, 0o600)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	switch verb {
	case "write", "dsync", "osync":
		return pwrite(fd, data(), off)
	case "dsync-fsync":
		return errors.Join(pwrite(fd, data(), off), unix.Fsync(fd))
	case "rwf-dsync", "rwf-sync":
		_, err = unix.Pwritev2(fd, [][]byte{data()}, off, map[string]int{"rwf-dsync": unix.RWF_DSYNC, "rwf-sync": unix.RWF_SYNC}[verb])
		return err
	case "direct":
		return pwrite(fd, aligned[:copy(aligned, data())], off)
	case "direct-read":
		_, err = unix.Pread(fd, aligned[:size], off)
		return err
	case "store", "msync", "store-syncfs":
		m := must(unix.Mmap(fd, 0, int(off+size), unix.PROT_WRITE, unix.MAP_SHARED))
		copy(m[off:], data())
		if verb == "msync" {
			err = unix.Msync(m[off:], unix.MS_SYNC)
		} else if verb == "store-syncfs" {
			err = unix.Syncfs(fd)
		}
		return errors.Join(err, unix.Munmap(m))
	case "truncate":
		return unix.Ftruncate(fd, off)
	case "allocate":
		return unix.Fallocate(fd, 0, off, size)
	case "reserve":
		return unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, off, size)
	case "zero":
		return unix.Fallocate(fd, unix.FALLOC_FL_ZERO_RANGE, off, size)
	case "punch":
		return unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE|unix.FALLOC_FL_PUNCH_HOLE, off, size)
	}
	return errors.New("unknown command")
}

func withFile(name string, f func(fd int) error) error {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return f(fd)
}

// contents describes the files of a directory in a line.
func contents(dir string) string {
	var files []string
	fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			_, runs, _ := strings.Cut(sketch(must(os.ReadFile(filepath.Join(dir, name)))), ":")
			files = append(files, name+runs)
		}
		return nil
	})
	return strings.Join(files, ", ")
}

func TestDurability(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, script, want, lost string }{
		{"large file removed", "write a 0 3 1; truncate b 0x80000000; rm b", "", "undone: create a, create b, size of b, remove b"},
		{"append", "write a 0 100 1; sync a; write a 100 7 2", "a 100×1", "lost 7 bytes of a"},
		{"overwrite", "write a 0 5000 1; sync a; write a 1 1 2", "a 5000×1", "lost 4096 bytes of a"},
		{"holes are no data", "write a 0 3 1; sync a; truncate a 0x80000000", "a 3×1", "undone: size of a"},
		{"sized ahead", "truncate a 9000; write a 0 3 1; allocate b 0 50; write c 0 0 0; sync c; truncate c 9", "a 9000×0, b 50×0, c", "lost 4096 bytes of a; undone: size of c"},
		{"O_DSYNC", "write a 0 8192 1; sync a; write a 0 9 2; dsync a 4096 4096 3", "a 4096×1 4096×3", "lost 4096 bytes of a"},
		{"RWF_DSYNC", "write a 0 4096 1; rwf-dsync a 4096 5 2", "a 4096×0 5×2", "lost 4096 bytes of a"},
		{"O_DIRECT|O_SYNC", "write a 0 4096 1; direct a 4096 512 2", "a 4096×0 512×2", "lost 4096 bytes of a"},
		{"O_DSYNC below appends", "write a 0 5000 1; dsync a 0 1 2", "a 1×2 4095×1", "lost 904 bytes of a"},
		{"O_DSYNC in pieces", "dsync a 0 3000000 1", "a 3000000×1", "nothing was lost"},
		{"O_DSYNC, then fsync", "write a 0 4096 1; dsync-fsync a 4096 5 2", "a 4096×1 5×2", "nothing was lost"},
		{"O_DSYNC after truncation", "write a 0 9000 1; sync a; truncate a 0; dsync a 0 5 2", "a 5×2", "nothing was lost"},
		{"truncated data stays away", "write a 0 9000 1; sync a; truncate a 2; write a 0 9 3; dsync a 8192 5 2", "a 2×1 8190×0 5×2", "lost 4096 bytes of a"},
		{"O_TMPFILE", "tmpfile-sync a 0 3 1; tmpfile b 0 3 2; sync .; tmpfile c 0 3 3", "a 3×1, b", "lost 3 bytes of b; undone: link c"},
		{"first link removed", "write a 0 3 1; ln a b; rm a; sync .", "b", "lost 3 bytes of b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBench(t)
			b.run("script", c.script)
			lost := must(b.PowerOff(0)).String()
			if got := contents(b.dir); got != c.want || lost != c.lost {
				t.Errorf("got %q (%s), want %q (%s)", got, lost, c.want, c.lost)
			}
		})
	}
}

func allocated(name string) int64 {
	var st unix.Stat_t
	unix.Stat(name, &st)
	return st.Blocks * sectorSize
}

func TestHolesStayHoles(t *testing.T) {
	b := newBench(t)
	b.run("script", "write a 0x80000000 3 1; sync a; write a 0 0x800000 2; punch a 0 0x70000000; truncate a 1")
	lost := must(b.PowerOff(0))
	if size, space := must(os.Stat(b.dir+"/a")).Size(), allocated(b.dir+"/a"); size != 2<<30+3 || space > 4<<20 {
		t.Errorf("%d bytes take %d; %v", size, space, lost)
	}
}

func TestTemporaryFilesAreFreed(t *testing.T) {
	b := newBench(t)
	b.run("script", "write a 0 0x100000 1; rm a")
	for _, e := range must(os.ReadDir(b.dir + ".removed")) {
		if space := allocated(b.dir + ".removed/" + e.Name()); space >= 1<<20 {
			t.Errorf("%d bytes are kept", space)
		}
	}
}

func TestFullCountsBlocks(t *testing.T) {
	b := newBench(t)
	check(script(b.dir, "allocate outside 0 8192"))
	b.run("script", "truncate sparse 0x1000000; write sparse 0 1 1; allocate wal 0 8192; reserve log 0 8192; reserve cut 0 8192; write cut 0 9 1; truncate cut 0")
	b.setFaults(volume.Fault{Full: true})
	b.run("script", "write sparse 0 4096 2; truncate sparse 0x2000000; write wal 0 8192 1; allocate wal 0 8192; punch wal 0 4096; write log 0 5000 1; write log 5000 9 1; write outside 4096 9 1")
	for _, s := range []string{"write sparse 0x800000 1 1", "allocate sparse 0x800000 1", "write wal 0 1 1", "write log 8192 1 1", "write cut 0 1 1", "msync sparse 0x800000 1 7"} {
		b.mustFail("script", s, unix.ENOSPC.Error())
	}
	if must(os.ReadFile(b.dir + "/sparse"))[0x800000] != 7 {
		t.Error("a store to a mapped page succeeded and is gone")
	}
}

func TestDirectAlignment(t *testing.T) {
	b := newBench(t)
	b.run("script", "direct a 512 1024 1; write a 1536 3 1; direct-read a 1024 4096")
	for _, s := range []string{"direct a 1 512 1", "direct a 0 100 1", "direct-read a 1 512", "direct-read a 512 100"} {
		b.mustFail("script", s, unix.EINVAL.Error())
	}
}

// The test changes the directory of a node that is down, which loses its power before or after it has run again.
func TestChangesFromOutside(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, c := range []struct {
		name, node, test, want string
		kept                   bool
	}{
		{"replaced", "write a 0 3 1; write b 0 3 1", "rm a; write a 0 5 2", "a 5×2", true},
		{"overwritten", "write b 0 3 1; write a 0 3 1", "write a 0 3 2", "a 3×2, b", true},
		{"unrelated", "write a 0 3 1; mv a b", "write c 0 5 2", "c 5×2", false},
		{"in a new directory", "mkdir d; write d/a 0 3 1", "write d/b 0 5 2", "d/b 5×2", true},
		{"in place of a removed file", "dsync a 0 3 1; rm a", "write a 0 5 2", "a 5×2", true},
		{"in place of a renamed file", "dsync a 0 3 1; mv a b", "write a 0 5 2", "a 5×2, b 3×1", true},
		{"wiped", "dsync a 0 3 1; dsync b 0 3 1; write t 0 1 1; mv t b; rm a", "rm b", "", true},
		{"subdirectory removed", "mkdir d; dsync d/a 0 3 1; mv d/a d/b", "rm d", "", true},
		{"renamed", "dsync a 0 3 1; write a 3 1 2", "mv a b", "b 3×1", false},
		{"linked", "dsync a 0 3 1; write a 3 1 2", "ln a b; rm a", "b 3×1", false},
		{"directory removed", "write a 0 3 1", "rm .; mkdir .; write a 0 5 2", "a 5×2", false},
		{"directory moved aside", "dsync a 0 3 1", "mv . ../old; mkdir .", "", false},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, "/restart=", restart), func(t *testing.T) {
				b := newBench(t)
				b.run("script", c.node)
				awaitTick()
				check(script(b.dir, c.test))
				if restart {
					b.run("script", "write later 0 3 1")
					must(os.Stat(b.dir + "/later"))
				}
				lost := must(b.PowerOff(0))
				if got := contents(b.dir); got != c.want || strings.Contains(lost.String(), "made durable") != c.kept {
					t.Errorf("got %q, want %q; %v", got, c.want, lost)
				}
			})
		}
	}
}

// awaitTick returns when files get a later time than so far, also from a kernel with coarse timestamps.
func awaitTick() {
	var coarse unix.Timespec
	for now := time.Now().UnixNano(); coarse.Nano() <= now; {
		check(unix.ClockGettime(unix.CLOCK_REALTIME_COARSE, &coarse))
	}
}

func init() {
	lives["many"] = func(string) error {
		for i := range 300 {
			check(script(".", fmt.Sprintf("mkdir d/%d; dsync d/%[1]d/a 0 3 1; dsync d/%[1]d/b 0 3 1", i)))
		}
		for i := range 300 {
			check(script(".", fmt.Sprintf("write d/%d/a 0 5 2; rm d/%[1]d/b; mv d/%[1]d d/%[1]d.old", i)))
			must(unix.Open(fmt.Sprintf("d/%d.old/a", i%100), unix.O_RDWR, 0))
		}
		fd := must(unix.Open("d/0.old/a", unix.O_RDWR, 0))
		for i := range uint32(10_001) { // no number of changes makes them durable
			check(unix.Fchmod(fd, 0o640+i%2))
		}
		return nil
	}
}

func TestMoreFilesThanDescriptors(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	b := newBench(t)
	b.run("script", "mkdir d")
	limited := 0
	for _, fd := range must(filepath.Glob("/proc/[0-9]*/fd/*")) {
		if path, _ := os.Readlink(fd); path == must(filepath.EvalSymlinks(b.dir))+".removed" { // only our server has that open
			check(unix.Prlimit(must(strconv.Atoi(strings.Split(fd, "/")[2])), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 200, Max: 200}, nil))
			limited++
		}
	}
	if limited == 0 {
		t.Fatal("the server was not found")
	}
	b.run("many", "")
	check(script(b.dir, "mv d e")) // the server has to find what it has closed
	lost := must(b.PowerOff(0))
	for i := range 300 {
		if got := contents(fmt.Sprint(b.dir, "/e/", i)); got != "a 3×1, b 3×1" {
			t.Fatalf("directory %d has %q; %v", i, got, lost)
		}
	}
}

func TestMatchRemembers(t *testing.T) {
	b := newBench(t)
	check(script(b.dir, "write seed 0 1 1"))
	b.run("script", "write tmp 0 1 1; mv tmp target; rm target; mkdir d; write d/a 0 1 1; mv d e; mv e f; sync .; write undone 0 1 1")
	b.setFaults(volume.Fault{Files: "refused", Errno: unix.EIO})
	b.mustFail("script", "mv undone refused", unix.EIO.Error())
	must(b.PowerOff(0))
	check(script(b.dir, "rm seed; write late 0 1 1"))
	for want, patterns := range map[bool]string{true: "seed tmp target d/a e/a undone refused late f/ ./f f//a", false: "none ./a /f x/a"} {
		for pattern := range strings.FieldsSeq(patterns) {
			if got, names, err := b.Match(pattern); got != want || err != nil || !got && len(names) == 0 {
				t.Errorf("Match(%q) = %v, %q, %v", pattern, got, names, err)
			}
		}
	}
}
