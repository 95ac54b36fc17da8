//go:build linux && (amd64 || arm64)

package kernel

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/disk/volume"
)

var pageSize = os.Getpagesize()

const (
	readWrite = unix.PROT_READ | unix.PROT_WRITE
	anonymous = unix.MAP_PRIVATE | unix.MAP_ANONYMOUS
)

func byteAt(addr int) *byte { return at[byte](Arg{Word: uintptr(addr)}) }

// isMapped asks Linux about a page.
func isMapped(addr int) bool { return system(linux).call(unix.SYS_MSYNC, addr, 1, unix.MS_ASYNC) == 0 }

// likeLinux runs a script in an empty directory of both systems, and compares what it logs.
func likeLinux(t *testing.T, script func(s system, dir string, log func(...any))) {
	t.Helper()
	run := func(s system, dir string) string {
		var text strings.Builder
		script(s, dir, func(values ...any) { fmt.Fprintln(&text, values...) })
		return text.String()
	}
	n := start(newKernel(1).NewHost("a", false))
	defer n.process.Exit(0)
	settled := func(trap uintptr, a Args) (int, syscall.Errno) {
		defer n.process.kernel.Queue.Sleep(time.Second) // Linux has no latency
		return n.system(trap, a)
	}
	sameLines(t, run(settled, dataDir), run(linux, t.TempDir()))
}

func TestPartsOfMappingsAgainstLinux(t *testing.T) {
	likeLinux(t, func(s system, dir string, log func(...any)) {
		const pages = 8
		fd := s.open(dir+"/a", unix.O_CREAT|unix.O_RDWR)
		s.must(unix.SYS_FTRUNCATE, fd, pages*pageSize)
		base := int(s.must(unix.SYS_MMAP, 0, 6*pageSize, unix.PROT_READ, unix.MAP_SHARED, fd, 0))
		page := func(i int) int { return base + i*pageSize }
		log("misaligned", s.call(unix.SYS_MUNMAP, base+1, 1), "empty", s.call(unix.SYS_MUNMAP, base, 0))
		s.must(unix.SYS_MPROTECT, page(1), 5*pageSize, readWrite)
		*byteAt(page(1)) = 1
		log("a hole", s.call(unix.SYS_MUNMAP, page(1), 1), isMapped(page(0)), isMapped(page(1)), isMapped(page(2)))
		log("msync across it", s.call(unix.SYS_MSYNC, base, 3*pageSize, unix.MS_ASYNC))

		*byteAt(page(2)) = 2
		s.must(unix.SYS_MMAP, page(2), 1, readWrite, anonymous|unix.MAP_FIXED, -1, 0)
		log("replaced", *byteAt(page(2)))
		*byteAt(page(2)) = 9
		*byteAt(page(3)) = 3
		s.must(unix.SYS_MADVISE, page(2), 2*pageSize, unix.MADV_DONTNEED)
		log("discarded", *byteAt(page(2)), *byteAt(page(3)))

		log("no room", s.call(unix.SYS_MREMAP, page(4), pageSize, 4*pageSize, 0))
		moved := int(s.must(unix.SYS_MREMAP, page(4), pageSize, 4*pageSize, unix.MREMAP_MAYMOVE))
		*byteAt(moved + 3*pageSize) = 7
		log("shrunk", int(s.call(unix.SYS_MREMAP, moved, 4*pageSize, 1, 0))-moved, isMapped(moved+pageSize))
		for i := range pages {
			b := []byte{0}
			log("page", i, s.call(unix.SYS_PREAD64, fd, b, i*pageSize), b)
		}

		readOnly := s.must(unix.SYS_MMAP, 0, 1, unix.PROT_READ, unix.MAP_SHARED, s.open(dir+"/a", unix.O_RDONLY), 0)
		log("a read-only file", s.call(unix.SYS_MPROTECT, readOnly, 1, readWrite))
	})
}

func TestMappingsBelongToTheirProcess(t *testing.T) {
	p := newPair()
	addr := int(p.a.must(unix.SYS_MMAP, 0, 3*pageSize, readWrite, anonymous, -1, 0))
	p.a.must(unix.SYS_MUNMAP, addr+pageSize, pageSize)
	expect(t, "another's mprotect", p.b.call(unix.SYS_MPROTECT, addr, 1, unix.PROT_NONE), failure(Unsupported))
	expect(t, "another's MAP_FIXED", p.b.call(unix.SYS_MMAP, addr, 1, readWrite, anonymous|unix.MAP_FIXED, -1, 0), failure(Unsupported))
	p.b.must(unix.SYS_MUNMAP, addr, 1)
	expect(t, "mapped after another's munmap", isMapped(addr), true)
	p.a.process.Signal(unix.SIGKILL)
	expect(t, "mapped after the kill", isMapped(addr) || isMapped(addr+2*pageSize), false)
}

func TestAddressesRepeat(t *testing.T) {
	firstAddress := func() result {
		n := newPair().a
		defer n.process.Exit(0)
		return n.must(unix.SYS_MMAP, 0, pageSize, readWrite, anonymous, -1, 0)
	}
	before := firstAddress()
	defer unix.Munmap(must(unix.Mmap(-1, 0, pageSize, readWrite, anonymous))) // this takes the address that Linux would choose
	expect(t, "the address in another run", firstAddress(), before)
}

func TestSyncOfASplitMapping(t *testing.T) {
	h := newKernel(1).NewHost("a", false)
	disk := h.NewDisk(dataDir)
	n := start(h)
	fd := n.open("a", unix.O_CREAT|unix.O_RDWR)
	n.write(fd, strings.Repeat(".", 3*pageSize))
	n.must(unix.SYS_FSYNC, fd)
	addr := int(n.must(unix.SYS_MMAP, 0, 3*pageSize, readWrite, unix.MAP_SHARED, fd, 0))
	n.must(unix.SYS_MUNMAP, addr, pageSize)
	*byteAt(addr + pageSize) = 'x'
	n.must(unix.SYS_MSYNC, addr+pageSize, 1, unix.MS_SYNC)
	n.process.Signal(unix.SIGKILL)
	expect(t, "files with lost data", len(disk.Answer(volume.Request{Op: volume.OpPowerOff}).Lost.Files), 0)
	n = start(h)
	b := []byte{0}
	n.must(unix.SYS_PREAD64, n.open("a", 0), b, pageSize)
	expect(t, "the synced store", string(b), "x")
}
