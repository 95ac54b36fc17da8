//go:build linux && (amd64 || arm64)

package kernel

import (
	"syscall"
	"unsafe"

	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file has the calls on mappings. An address that a process has not mapped may belong to another, or to the heap and the code
// that all of them share. So a call that would change it is unsupported.

func mmap(p *Process, a Args) (int, syscall.Errno) {
	flags := a[3].int()
	isFixed := flags&unix.MAP_FIXED != 0
	if !isFixed {
		a[0].Word = 0 // only a hint
	}
	r, valid := memfs.Pages(a[0].Word, a[1].Word)
	var file *memfs.File
	switch d := p.descriptor(a[4].int()); {
	case !valid:
		return 0, unix.EINVAL
	case flags&unix.MAP_FIXED_NOREPLACE != 0, isFixed && !p.files.Memory.Covers(r):
		return 0, Unsupported
	case flags&unix.MAP_ANONYMOUS != 0:
	case d == nil, d.isPath():
		return 0, unix.EBADF
	case d.file == nil:
		return 0, unix.ENODEV
	case p.isFenced():
		file, flags = d.file, flags&^syscall.MAP_SHARED|syscall.MAP_PRIVATE
	default:
		file = d.file
	}
	addr, errno := p.files.Memory.Map(r, a[2].int(), flags, file, a[5].int64())
	return int(addr), errno
}

// onPages is for the calls that begin with an address and a length.
func onPages(f func(*memfs.Memory, memfs.Range, Args) (int, syscall.Errno)) call {
	return func(p *Process, a Args) (int, syscall.Errno) {
		r, valid := memfs.Pages(a[0].Word, a[1].Word)
		if !valid {
			return 0, unix.EINVAL
		}
		return f(p.files.Memory, r, a)
	}
}

func munmap(mem *memfs.Memory, r memfs.Range, _ Args) (int, syscall.Errno) {
	if r.Len() == 0 {
		return 0, unix.EINVAL
	}
	mem.Unmap(r)
	return 0, 0
}

func mremap(mem *memfs.Memory, r memfs.Range, a Args) (int, syscall.Errno) {
	resized, valid := memfs.Pages(r.Addr, a[2].Word)
	switch flags := a[3].int(); {
	case !valid, resized.Len() == 0:
		return 0, unix.EINVAL
	case flags&^unix.MREMAP_MAYMOVE != 0, r.Len() == 0, !mem.Covers(r):
		return 0, Unsupported
	case resized.End <= r.End:
		mem.Unmap(memfs.Range{Addr: resized.End, End: r.End})
		return int(r.Addr), 0
	case flags == 0: // as if another mapping were in the way
		return 0, unix.ENOMEM
	}
	addr, errno := mem.Grow(r, resized.Len())
	return int(addr), errno
}

func mprotect(mem *memfs.Memory, r memfs.Range, a Args) (int, syscall.Errno) {
	if !mem.Covers(r) {
		return 0, Unsupported
	}
	return 0, mem.Protect(r, a[2].int())
}

func msync(mem *memfs.Memory, r memfs.Range, a Args) (int, syscall.Errno) {
	switch {
	case !mem.Covers(r):
		return 0, unix.ENOMEM
	case a[2].int()&unix.MS_SYNC == 0:
		return 0, 0
	}
	return 0, mem.Sync(r)
}

func madvise(mem *memfs.Memory, r memfs.Range, a Args) (int, syscall.Errno) {
	switch a[2].int() { // the others are hints
	case unix.MADV_DONTNEED:
		mem.Discard(r)
	case unix.MADV_REMOVE:
		return 0, Unsupported
	}
	return 0, 0
}

// mincore reports all pages as resident.
func mincore(_ *memfs.Memory, r memfs.Range, a Args) (int, syscall.Errno) {
	pages := unsafe.Slice(at[byte](a[2]), r.Len()/memfs.MemoryPage)
	for i := range pages {
		pages[i] = 1
	}
	return 0, 0
}
