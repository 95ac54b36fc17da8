//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A fileProgram makes random calls below a directory. Its choices depend only on its seed and on their results.
type fileProgram struct {
	system
	random      *rand.Rand
	root        result
	fds         [4]result // negative if closed
	paths       []string
	flags       []int // of open(2), apart from the access mode
	modes       []int // of fallocate(2)
	permissions []int
	onDisk      bool // avoid the calls after which the two disks may differ
}

func newFileProgram(s system, dir string, seed uint64) *fileProgram {
	return &fileProgram{
		system: s, random: rand.New(rand.NewPCG(seed, 0)), root: s.open(dir, unix.O_RDONLY), fds: [4]result{-1, -1, -1, -1},
		paths:       strings.Fields("a a a a b b b c d d d/a d/a d/d"),
		flags:       []int{0, 0, 0, 0, 0, 0, 0, 0, unix.O_TRUNC, unix.O_APPEND, unix.O_EXCL, unix.O_DSYNC, unix.O_SYNC},
		modes:       []int{0, unix.FALLOC_FL_KEEP_SIZE, unix.FALLOC_FL_KEEP_SIZE | unix.FALLOC_FL_PUNCH_HOLE},
		permissions: []int{0o700, 0o755},
	}
}

func (p *fileProgram) close() {
	for _, fd := range append(p.fds[:], p.root) {
		p.call(unix.SYS_CLOSE, fd)
	}
}

func (p *fileProgram) size() int {
	return oneOf(p.random, p.random.IntN(20), p.random.IntN(10000), 4096*p.random.IntN(3))
}

// replace puts a new descriptor in a slot, and hides its number.
func (p *fileProgram) replace(slot int, fd result) result {
	if fd >= 0 {
		p.call(unix.SYS_CLOSE, p.fds[slot])
		p.fds[slot] = fd
	}
	return min(fd, 0)
}

// step makes a call, and describes it with its results.
func (p *fileProgram) step(verb string) string {
	slot := p.random.IntN(len(p.fds))
	if p.fds[slot] < 0 && p.random.IntN(8) > 0 {
		verb = "open"
	}
	if details := p.onName(verb, slot); details != nil {
		return fmt.Sprintln(verb, details)
	}
	return fmt.Sprintln(verb, slot, p.onDescriptor(verb, slot))
}

func (p *fileProgram) onName(verb string, slot int) []any {
	r := p.random
	name, other := oneOf(r, p.paths...), oneOf(r, p.paths...)
	switch verb {
	case "open":
		flags := oneOf(r, unix.O_RDWR, unix.O_RDWR, unix.O_RDWR, unix.O_RDONLY, unix.O_WRONLY) | oneOf(r, p.flags...) | oneOf(r, p.flags...)
		if flags&unix.O_DIRECTORY == 0 && r.IntN(4) > 0 { // releases of Linux differ on the combination
			flags |= unix.O_CREAT
		}
		return []any{slot, name, fmt.Sprintf("%#o", flags), p.replace(slot, p.call(unix.SYS_OPENAT, p.root, name, flags, 0o666))}
	case "mkdir":
		return []any{name, p.call(unix.SYS_MKDIRAT, p.root, name, 0o777)}
	case "unlink":
		return []any{name, p.call(unix.SYS_UNLINKAT, p.root, name, 0)}
	case "rmdir":
		return []any{name, p.call(unix.SYS_UNLINKAT, p.root, name, unix.AT_REMOVEDIR)}
	case "rename":
		flags := oneOf(r, 0, 0, unix.RENAME_NOREPLACE, unix.RENAME_EXCHANGE)
		got := p.call(unix.SYS_RENAMEAT2, p.root, name, p.root, other, flags)
		if strings.HasSuffix(name, "/") || strings.HasSuffix(other, "/") { // several errors may apply, in no specified order
			return []any{name, other, flags, got == 0}
		}
		return []any{name, other, flags, got}
	case "link":
		flags := oneOf(r, 0, unix.AT_SYMLINK_FOLLOW)
		return []any{name, other, flags, p.call(unix.SYS_LINKAT, p.root, name, p.root, other, flags)}
	case "symlink": // targets lead only down, so no path leaves the root
		target := oneOf(r, "a", "b", "d", "d/.", "d/a")
		return []any{target, name, p.call(unix.SYS_SYMLINKAT, target, p.root, name)}
	case "readlink":
		b := make([]byte, r.IntN(5))
		return []any{name, p.call(unix.SYS_READLINKAT, p.root, name, b), b}
	case "chmod":
		return []any{name, p.call(unix.SYS_FCHMODAT, p.root, name, oneOf(r, p.permissions...))}
	case "chown":
		return []any{name, p.call(unix.SYS_FCHOWNAT, p.root, name, os.Getuid(), -1, 0)}
	case "stat":
		st, flags := new(unix.Stat_t), oneOf(r, 0, unix.AT_SYMLINK_NOFOLLOW)
		return []any{name, flags, p.call(unix.SYS_NEWFSTATAT, p.root, name, st, flags), describe(st)}
	case "access":
		mode := r.IntN(8)
		return []any{name, mode, p.call(unix.SYS_FACCESSAT2, p.root, name, mode, unix.AT_EACCESS)}
	case "syncdir":
		return []any{p.call(unix.SYS_FSYNC, p.root)}
	}
	return nil
}

func (p *fileProgram) onDescriptor(verb string, slot int) []any {
	r, fd, off, size, st := p.random, p.fds[slot], p.size(), p.size(), new(unix.Stat_t)
	p.call(unix.SYS_FSTAT, fd, st)
	isDir := st.Mode&unix.S_IFMT == unix.S_IFDIR
	transfer := func(traps ...uintptr) []any {
		b, i := randomBytes(r, size), r.IntN(len(traps))
		return []any{i, off, size, p.call(traps[i], fd, []any{b, vectors(b)}[i%2], off), crc32.ChecksumIEEE(b)}
	}
	switch verb {
	case "read":
		if isDir { // an empty read depends on the file system
			size++
		}
		return transfer(unix.SYS_READ, unix.SYS_READV, unix.SYS_PREAD64, unix.SYS_PREADV)
	case "write":
		return transfer(unix.SYS_WRITE, unix.SYS_WRITEV, unix.SYS_PWRITE64, unix.SYS_PWRITEV)
	case "seek":
		if isDir { // so do these offsets
			return nil
		}
		whence := r.IntN(3)
		return []any{off - size, whence, p.call(unix.SYS_LSEEK, fd, off-size, whence)}
	case "truncate":
		return []any{size, p.call(unix.SYS_FTRUNCATE, fd, size)}
	case "allocate":
		mode := oneOf(r, p.modes...)
		return []any{mode, off, size, p.call(unix.SYS_FALLOCATE, fd, mode, off, size)}
	case "fsync":
		return []any{p.call(unix.SYS_FSYNC, fd)}
	case "fdatasync":
		return []any{p.call(unix.SYS_FDATASYNC, fd)}
	case "fstat":
		return []any{describe(st)}
	case "close":
		p.fds[slot] = -1
		return []any{p.call(unix.SYS_CLOSE, fd)}
	case "dup":
		to := r.IntN(len(p.fds))
		return []any{to, p.replace(to, p.call(unix.SYS_DUP, fd))}
	case "setfl":
		return []any{p.call(unix.SYS_FCNTL, fd, unix.F_SETFL, oneOf(r, 0, unix.O_APPEND)), p.call(unix.SYS_FCNTL, fd, unix.F_GETFL) & (unix.O_ACCMODE | unix.O_APPEND)}
	case "flock":
		how := oneOf(r, unix.LOCK_SH, unix.LOCK_EX, unix.LOCK_UN)
		return []any{how, p.call(unix.SYS_FLOCK, fd, how|unix.LOCK_NB)}
	case "lock", "getlock": // which of several conflicts is reported is not specified
		l := &unix.Flock_t{Type: int16(r.IntN(3)), Start: r.Int64N(8), Len: r.Int64N(8) - 2}
		if !isDir {
			l.Whence = oneOf[int16](r, io.SeekStart, io.SeekStart, io.SeekCurrent, io.SeekEnd)
		}
		command := oneOf(r, unix.F_SETLK, unix.F_OFD_SETLK)
		if verb == "getlock" {
			command, l.Type = oneOf(r, unix.F_GETLK, unix.F_OFD_GETLK), l.Type%unix.F_UNLCK
		}
		request := *l
		got := p.call(unix.SYS_FCNTL, fd, command, l)
		return []any{command, request, got, l.Type == unix.F_UNLCK}
	case "map":
		return p.useMapping(fd, int(st.Size), isDir)
	}
	panic("unknown verb " + verb)
}

// useMapping maps a whole file, and mixes stores with other calls.
func (p *fileProgram) useMapping(fd result, size int, isDir bool) []any {
	if size == 0 || isDir {
		return nil
	}
	r := p.random
	flags := oneOf(r, unix.MAP_SHARED, unix.MAP_SHARED, unix.MAP_PRIVATE)
	addr := p.call(unix.SYS_MMAP, 0, size, unix.PROT_READ|unix.PROT_WRITE, flags, fd, 0)
	if addr < 0 {
		return []any{flags, addr}
	}
	defer p.must(unix.SYS_MUNMAP, addr, size)
	memory, off := unsafe.Slice(at[byte](Arg{Word: uintptr(addr)}), size), r.IntN(size)
	for i := range min(1+r.IntN(50), size-off) {
		memory[off+i]++
	}
	details := []any{flags, off, size}
	switch b := make([]byte, size); r.IntN(4) {
	case 0, 1:
		details = append(details, "msync", p.call(unix.SYS_MSYNC, int(addr)+off&^(pageSize-1), 1, unix.MS_SYNC))
	case 2:
		if !p.onDisk { // Linux decides when the stores are written back
			details = append(details, p.call(unix.SYS_PWRITE64, fd, []byte("x"), r.IntN(size)), p.call(unix.SYS_PREAD64, fd, b, 0), crc32.ChecksumIEEE(b))
		}
	}
	return append(details, crc32.ChecksumIEEE(memory))
}

func describe(st *unix.Stat_t) string {
	if st.Mode&unix.S_IFMT == unix.S_IFDIR {
		return fmt.Sprintf("mode %o", st.Mode&^unix.S_ISGID)
	}
	return fmt.Sprintf("mode %o, %d links, %d bytes", st.Mode, st.Nlink, st.Size)
}

// tree describes all that is below a directory.
func (s system) tree(root, dir string) (text string) {
	fd := s.open(root+dir, unix.O_DIRECTORY)
	defer s.must(unix.SYS_CLOSE, fd)
	var names []string
	for b, n := make([]byte, 64), result(1); n > 0; {
		n = s.must(unix.SYS_GETDENTS64, fd, b)
		_, _, names = unix.ParseDirent(b[:n], -1, names)
	}
	slices.Sort(names)
	for _, name := range names {
		st := new(unix.Stat_t)
		s.must(unix.SYS_NEWFSTATAT, fd, name, st, unix.AT_SYMLINK_NOFOLLOW)
		b := make([]byte, st.Size)
		switch st.Mode & unix.S_IFMT {
		case unix.S_IFDIR:
			text, b = text+s.tree(root, dir+"/"+name), nil
		case unix.S_IFLNK:
			s.must(unix.SYS_READLINKAT, fd, name, b)
		default:
			file := s.must(unix.SYS_OPENAT, fd, name, unix.O_RDONLY)
			s.must(unix.SYS_READ, file, b)
			s.must(unix.SYS_CLOSE, file)
		}
		text += fmt.Sprintln(dir+"/"+name, describe(st), crc32.ChecksumIEEE(b))
	}
	return text
}

func TestFilesAgainstLinux(t *testing.T) {
	verbs := strings.Fields(`open open open mkdir mkdir unlink unlink rmdir rename rename rename link symlink readlink chmod stat
		read read write write write seek truncate allocate fstat close dup setfl flock flock lock lock getlock map map`)
	eachSeed(t, 30, func(t *testing.T, seed uint64) {
		run := func(s system, dir string) string {
			p := newFileProgram(s, dir, seed)
			defer p.close()
			p.paths = append(p.paths, "a/", "d/", "d/.", "d/..", "d/../b", "d//d/a", "")
			p.flags = append(p.flags[:len(p.flags)-2], unix.O_NOFOLLOW, unix.O_DIRECTORY, unix.O_PATH) // real syncs are slow
			var log strings.Builder
			for range 300 {
				log.WriteString(p.step(oneOf(p.random, verbs...)))
			}
			return log.String() + s.tree(dir, "")
		}
		h := newKernel(seed).NewHost("a", false)
		if seed%2 == 0 {
			h.NewDisk(dataDir)
		}
		sameLines(t, run(start(h).system, dataDir), run(linux, t.TempDir()))
	})
}

func TestInotifyAgainstLinux(t *testing.T) {
	verbs := strings.Fields("open mkdir unlink rmdir rename link symlink")
	eachSeed(t, 10, func(t *testing.T, seed uint64) {
		run := func(s system, dir string) (log string) {
			p := newFileProgram(s, dir, seed)
			defer p.close()
			fd := s.call(unix.SYS_INOTIFY_INIT1, unix.IN_NONBLOCK)
			if fd == failure(unix.EMFILE) {
				t.Skip("the user has no inotify instance left")
			}
			defer s.must(unix.SYS_CLOSE, fd)
			s.must(unix.SYS_INOTIFY_ADD_WATCH, fd, dir, unix.IN_CREATE|unix.IN_DELETE|unix.IN_MOVE)
			for range 50 {
				log += p.step(oneOf(p.random, verbs...))
				b := make([]byte, 256)
				log += fmt.Sprintln("short read", s.call(unix.SYS_READ, fd, b[:8]))
				for event := range slices.Chunk(b[:max(0, s.call(unix.SYS_READ, fd, b))], 2*unix.SizeofInotifyEvent) {
					clear(event[8:12]) // the cookie
					log += fmt.Sprintf("event %x\n", event)
				}
			}
			return log
		}
		sameLines(t, run(start(newKernel(seed).NewHost("a", false)).system, dataDir), run(linux, t.TempDir()))
	})
}

// The watches are on a file, on an empty directory, and on the directory that has both.
func TestInotifyOnAttributesAgainstLinux(t *testing.T) {
	const cwd = unix.AT_FDCWD
	touch := func(s system, name string, access int64) {
		s.must(unix.SYS_UTIMENSAT, cwd, name, &[2]unix.Timespec{{Nsec: access}, {Sec: 1}}, 0)
	}
	for name, change := range map[string]func(s system, dir string){
		"both times":          func(s system, dir string) { touch(s, dir+"/f", 0) },
		"only one time":       func(s system, dir string) { touch(s, dir+"/f", unix.UTIME_OMIT) },
		"times of a folder":   func(s system, dir string) { touch(s, dir+"/d", 0) },
		"the same mode":       func(s system, dir string) { s.must(unix.SYS_FCHMODAT, cwd, dir+"/f", 0o600) },
		"the same owner":      func(s system, dir string) { s.must(unix.SYS_FCHOWNAT, cwd, dir+"/f", os.Getuid(), -1, 0) },
		"a link":              func(s system, dir string) { s.must(unix.SYS_LINKAT, cwd, dir+"/f", cwd, dir+"/g", 0) },
		"removing a file":     func(s system, dir string) { s.must(unix.SYS_UNLINKAT, cwd, dir+"/f", 0) },
		"removing a folder":   func(s system, dir string) { s.must(unix.SYS_UNLINKAT, cwd, dir+"/d", unix.AT_REMOVEDIR) },
		"renaming":            func(s system, dir string) { s.must(unix.SYS_RENAMEAT2, cwd, dir+"/f", cwd, dir+"/g", 0) },
		"replacing":           func(s system, dir string) { s.must(unix.SYS_RENAMEAT2, cwd, dir+"/other", cwd, dir+"/f", 0) },
		"removing while open": removeWhileOpen,
	} {
		run := func(s system, dir string) (log string) {
			s.must(unix.SYS_CLOSE, s.open(dir+"/f", unix.O_CREAT))
			s.must(unix.SYS_CLOSE, s.open(dir+"/other", unix.O_CREAT))
			s.must(unix.SYS_MKDIRAT, cwd, dir+"/d", 0o700)
			fd := s.call(unix.SYS_INOTIFY_INIT1, unix.IN_NONBLOCK)
			if fd == failure(unix.EMFILE) {
				t.Skip("the user has no inotify instance left")
			}
			defer s.must(unix.SYS_CLOSE, fd)
			for _, watched := range []string{dir + "/f", dir + "/d", dir} {
				s.must(unix.SYS_INOTIFY_ADD_WATCH, fd, watched, unix.IN_ALL_EVENTS&^(unix.IN_ACCESS|unix.IN_OPEN|unix.IN_CLOSE))
			}
			change(s, dir)
			b := make([]byte, 4096)
			for b = b[:max(0, s.call(unix.SYS_READ, fd, b))]; len(b) > 0; b = b[unix.SizeofInotifyEvent+int(b[12]):] {
				log += fmt.Sprintf("%s: watch %d, mask %x\n", name, b[0], b[4:8])
			}
			return log + fmt.Sprintln("removing the watch:", s.call(unix.SYS_INOTIFY_RM_WATCH, fd, 1))
		}
		sameLines(t, run(start(newKernel(1).NewHost("the test", true)).system, dataDir), run(linux, t.TempDir()))
	}
}

// removeWhileOpen changes another file before the close, which shows when the events of the removal come.
func removeWhileOpen(s system, dir string) {
	fd := s.open(dir+"/f", unix.O_RDONLY)
	s.must(unix.SYS_UNLINKAT, unix.AT_FDCWD, dir+"/f", 0)
	s.must(unix.SYS_FCHMODAT, unix.AT_FDCWD, dir+"/other", 0o400)
	s.must(unix.SYS_CLOSE, fd)
}

func TestLongPathsAgainstLinux(t *testing.T) {
	for _, length := range []int{unix.PathMax - 1, unix.PathMax} {
		name := strings.Repeat("/", length)
		access := func(s system) result { return s.call(unix.SYS_FACCESSAT, unix.AT_FDCWD, name, 0) }
		expect(t, fmt.Sprint("a path of ", length, " bytes"), access(newPair().a.system), access(linux))
	}
}

func TestRealFilesAreOnlyRead(t *testing.T) {
	dir := t.TempDir()
	if strings.HasPrefix(dir, "/dev/") {
		t.Skip("a simulation has its own /dev")
	}
	for _, name := range []string{"a", "b", "c"} {
		expect(t, "WriteFile", os.WriteFile(dir+"/"+name, []byte("real "+name), 0o600), nil)
	}
	before := system(linux).tree(dir, "")
	sameLines(t, newPair().a.tree(dir, ""), before)
	for seed := range uint64(10) {
		p := newFileProgram(newPair().a.system, dir, seed)
		for range 50 {
			p.step(oneOf(p.random, "open", "write", "truncate", "map", "chmod", "rename", "unlink", "mkdir"))
		}
		expect(t, "the copy has changed", p.tree(dir, "") != before, true)
		expect(t, "the real files", system(linux).tree(dir, ""), before)
	}
}

func TestWaitForALock(t *testing.T) {
	p := newPair()
	held, closed, waiting := p.a.open("lock", unix.O_CREAT), p.b.open("lock", 0), p.b.open("lock", 0)
	p.a.must(unix.SYS_FLOCK, held, unix.LOCK_EX)
	p.Queue.At(time.Second, func() { p.b.must(unix.SYS_CLOSE, closed) })
	p.Queue.At(2*time.Second, func() { p.a.process.Signal(unix.SIGKILL) })
	p.b.call(unix.SYS_FLOCK, closed, unix.LOCK_EX)
	p.expectTime(t, 2*time.Second)
	expect(t, "a lock that only a closed file wanted", p.b.call(unix.SYS_FLOCK, waiting, unix.LOCK_EX|unix.LOCK_NB), 0)
}

func TestHugeOffset(t *testing.T) {
	n := newPair().a
	expect(t, "pwrite", n.call(unix.SYS_PWRITE64, n.open("a", unix.O_CREAT|unix.O_RDWR), []byte("xx"), math.MaxInt64), failure(unix.EFBIG))
}
