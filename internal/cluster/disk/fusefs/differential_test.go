//go:build linux

package fusefs

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/testenv"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the tests that make random calls")
	seeds     = flag.Uint64("seeds", 2, "how many seeds TestDifferential tries")
)

// A walker makes random calls in a directory, valid or not. Two walkers with equal seeds make the same calls for as long as
// they get the same results.
type walker struct {
	*rand.Rand
	root   string
	fds    [6]int // open across renames and removals
	direct bool   // the plain directory has the disk's alignment for O_DIRECT
	syncs  bool
}

func newWalker(root string, seed uint64, direct bool) *walker {
	return &walker{rand.New(rand.NewPCG(seed, 0)), root, [6]int{-1, -1, -1, -1, -1, -1}, direct, true}
}

func oneOf[T any](w *walker, all ...T) T { return all[w.IntN(len(all))] }

func (w *walker) path() string {
	return w.root + oneOf(w, "/", "/", "/d/", "/e/", "/d/e/") + oneOf(w, "a", "b", "c", "f", "g")
}

// aligned is a buffer for O_DIRECT.
var aligned = must(unix.Mmap(-1, 0, 1<<16, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE))

// step makes a call, and describes it and its result.
func (w *walker) step() (result string, err error) {
	fd, a, b := &w.fds[w.IntN(len(w.fds))], w.path(), w.path()
	dirs := []string{w.root + "/d", w.root + "/e", w.root + "/d/e"}
	unit := oneOf(w, 1, sectorSize, blockSize)
	off, buf := int64(w.IntN(40000)/unit*unit), aligned[:(1+w.IntN(9000)/unit)*unit]
	copy(buf, bytes.Repeat([]byte{byte(w.Uint32())}, len(buf)))
	var out any
	var st unix.Stat_t
	unix.Fstat(*fd, &st)
	kind := oneOf(w, stepKinds...)
	switch kind {
	case "open":
		unix.Close(*fd)
		flags := oneOf(w, unix.O_RDWR, unix.O_RDWR, unix.O_WRONLY, unix.O_RDONLY) | oneOf(w, 0, unix.O_CREAT, unix.O_CREAT, unix.O_CREAT|unix.O_EXCL)
		if f := oneOf(w, 0, 0, unix.O_TRUNC, unix.O_APPEND, unix.O_DSYNC, unix.O_DIRECT); (f != unix.O_DSYNC || w.syncs) && (f != unix.O_DIRECT || w.direct) {
			flags |= f
		}
		*fd, err = unix.Open(a, flags, 0o600)
		out = flags
	case "tmpfile":
		unix.Close(*fd)
		*fd, err = unix.Open(filepath.Dir(a), unix.O_TMPFILE|unix.O_RDWR|oneOf(w, 0, 0, unix.O_EXCL), 0o640)
	case "write":
		out, err = unix.Pwrite(*fd, buf, off)
	case "read":
		// File systems disagree about a misaligned read of a hole.
		if flags, _ := unix.FcntlInt(uintptr(*fd), unix.F_GETFL, 0); flags&unix.O_DIRECT != 0 {
			off, buf = durable.RoundDown(off), aligned[:blockSize]
		}
		var n int
		n, err = unix.Pread(*fd, buf, off)
		out = sketch(buf[:max(n, 0)])
	case "mmap":
		var m []byte
		if m, err = unix.Mmap(*fd, 0, int(st.Size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED); err == nil {
			copy(m[off%st.Size:], buf)
			out, err = crc32.ChecksumIEEE(m), unix.Munmap(m)
		}
	case "ftruncate":
		err = unix.Ftruncate(*fd, off)
	case "truncate":
		err = unix.Truncate(a, off)
	case "fallocate":
		mode := oneOf[uint32](w, 0, unix.FALLOC_FL_KEEP_SIZE, unix.FALLOC_FL_KEEP_SIZE|unix.FALLOC_FL_PUNCH_HOLE)
		out, err = mode, unix.Fallocate(*fd, mode, off, int64(len(buf)))
	case "sync":
		if w.syncs {
			err = unix.Fdatasync(*fd)
		}
	case "link":
		err = unix.Link(a, b)
	case "flink":
		err = unix.Linkat(unix.AT_FDCWD, fdPath(*fd), unix.AT_FDCWD, a, unix.AT_SYMLINK_FOLLOW)
	case "symlink":
		err = unix.Symlink(filepath.Base(b), a)
	case "unlink":
		err = unix.Unlink(a)
	case "mkdir":
		err = unix.Mkdir(oneOf(w, dirs...), 0o700)
	case "rmdir":
		if a = oneOf(w, dirs...); w.IntN(4) == 0 {
			os.RemoveAll(a)
		} else {
			err = unix.Rmdir(a)
		}
	case "rename":
		if w.IntN(4) == 0 {
			a, b = oneOf(w, dirs...), oneOf(w, dirs...)
		}
		flags := oneOf[uint](w, 0, 0, unix.RENAME_NOREPLACE, unix.RENAME_EXCHANGE)
		out, err = flags, unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, flags)
	case "chmod":
		err = unix.Chmod(a, 0o600|w.Uint32N(0o100))
	case "utimes":
		err = unix.Utimes(oneOf(w, a, filepath.Dir(a)), make([]unix.Timeval, 2))
	case "evict":
		for i := range maxIdle + 1 {
			err = errors.Join(err, unix.Access(fmt.Sprint(w.root, "/ballast", i), unix.F_OK))
		}
	}
	result = fmt.Sprintf("%s (%s %s, %d+%d; file of mode %o, %d links, %d bytes): %v, %v", kind, a[len(w.root):], b[len(w.root):], off, len(buf), st.Mode, st.Nlink, st.Size, out, err)
	return result, err
}

var stepKinds = strings.Fields(`open open open open tmpfile write write write write read read mmap ftruncate truncate
	fallocate fallocate sync link flink symlink unlink unlink mkdir rmdir rename rename chmod utimes evict`)

// dump describes everything in a directory, and syncs it on request.
func dump(root string, sync bool) string {
	var s strings.Builder
	check(filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == root {
			return err
		}
		fmt.Fprint(&s, must(filepath.Rel(root, path)), " ", must(e.Info()).Mode(), " ")
		if e.Type().IsRegular() {
			s.WriteString(sketch(must(os.ReadFile(path))))
			if sync {
				check(lives["sync"](path))
			}
		}
		target, _ := os.Readlink(path)
		fmt.Fprintln(&s, target)
		return nil
	}))
	if sync {
		check(lives["sync"](root))
	}
	return s.String()
}

func check(err error) { must(0, err) }

func init() {
	// differ SEED DIR prints the state that it has synced last.
	lives["differ"] = func(arg string) error {
		var seed uint64
		var dir string
		must(fmt.Sscanf(arg, "%d %q", &seed, &dir))
		for i := range maxIdle + 1 {
			name := fmt.Sprint("/ballast", i)
			check(errors.Join(os.WriteFile("."+name, nil, 0o600), os.WriteFile(dir+name, nil, 0o600)))
		}
		var st unix.Statx_t
		check(unix.Statx(unix.AT_FDCWD, dir+"/ballast0", 0, unix.STATX_DIOALIGN, &st))
		direct := st.Dio_offset_align == sectorSize
		ours, plain := newWalker(".", seed, direct), newWalker(dir, seed, direct)
		var log []string
		succeeded, synced := 0, ""
		for _, syncs := range []bool{true, false} {
			for _, w := range []*walker{ours, plain} {
				w.syncs = syncs
				for i, fd := range w.fds { // some have O_DSYNC
					unix.Close(fd)
					w.fds[i] = -1
				}
			}
			for range 500 {
				got, err := ours.step()
				want, _ := plain.step()
				if log = append(log, got); got != want {
					return fmt.Errorf("on the disk:\n%s\nin a plain directory:\n%s", strings.Join(log[max(0, len(log)-20):], "\n"), want)
				}
				if err == nil {
					succeeded++
				}
			}
			got, want := dump(".", syncs), dump(dir, false)
			if got != want {
				return fmt.Errorf("the disk has\n%s\nthe plain directory has\n%s", got, want)
			}
			if syncs {
				synced = want
			}
		}
		if succeeded < len(log)/10 {
			return fmt.Errorf("only %d of %d calls succeeded", succeeded, len(log))
		}
		fmt.Print(synced)
		return os.WriteFile("last", []byte("the write that may be torn"), 0o600)
	}
}

// The same random calls have the same results on a disk and in a plain directory, and a power
// failure rolls the disk back to the directory's contents at the last full sync.
func TestDifferential(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*seeds && !t.Failed(); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			b := newBench(t)
			want := b.run("differ", fmt.Sprintf("%d %q", seed, t.TempDir()))
			lost := must(b.PowerOff(seed))
			if got := dump(b.dir, false); got != want || lost.Kept != nil {
				t.Errorf("%v; the disk has\n%s\nand was synced with\n%s", lost, got, want)
			}
		})
	}
}
