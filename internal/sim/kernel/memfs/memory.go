//go:build linux && (amd64 || arm64)

package memfs

import (
	"math"
	"slices"
	"sort"
	"syscall"

	"github.com/distkit/dist/internal/cluster/disk/durable"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// Memory has the mappings of a process. They are real mappings, in the address space that all processes share, so no method
// touches an address outside them.
type Memory struct {
	fs       *FS
	mappings []*mapping // by address
}

// NewMemory returns a Memory without mappings.
func (fs *FS) NewMemory() *Memory { return &Memory{fs: fs} }

// MemoryPage is the size of the machine's pages in bytes. On arm64 it may exceed that of a file's pages.
var MemoryPage = uintptr(syscall.Getpagesize())

// A Range is the addresses from Addr up to End.
type Range struct{ Addr, End uintptr }

// Pages rounds a length up to whole pages. It reports false if the address is not aligned, or the range wraps around.
func Pages(addr, length uintptr) (Range, bool) {
	rounded := (length + MemoryPage - 1) &^ (MemoryPage - 1)
	wraps := rounded < length || addr+rounded < addr
	return Range{addr, addr + rounded}, addr%MemoryPage == 0 && !wraps
}

// Len returns the size of the range in bytes.
func (r Range) Len() uintptr { return r.End - r.Addr }

func (r Range) within(other Range) Range {
	return Range{max(r.Addr, other.Addr), min(r.End, other.End)}
}

type mapping struct {
	Range
	file   *File // nil if it is anonymous
	offset int64
	shared bool // with its file
	stores bool // it is shared, and has been writable
}

func (m *mapping) offsetOf(addr uintptr) int64 { return m.offset + int64(addr-m.Addr) }

// allow precedes a change of the mapping's protection.
func (m *mapping) allow(prot int) syscall.Errno {
	if m.shared && prot&syscall.PROT_WRITE != 0 {
		if !m.file.writable() {
			return syscall.EACCES
		}
		m.stores = true
	}
	return 0
}

// linux makes a real system call.
func (mem *Memory) linux(trap uintptr, args ...uintptr) (result uintptr, errno syscall.Errno) {
	var a [6]uintptr
	copy(a[:], args)
	mem.fs.bypass(func() { result, _, errno = syscall.RawSyscall6(trap, a[0], a[1], a[2], a[3], a[4], a[5]) })
	return result, errno
}

// firstAddress is where mappings begin, far from those that Linux places. Its choices are random, and an allocator that aligns
// its memory makes other calls at other addresses.
const firstAddress = 32 << 40

// nextAddress returns a hint for a new mapping, which Linux follows if the range is free.
func (fs *FS) nextAddress() uintptr { return firstAddress + fs.mapped }

// HasMapped reports whether any process has ever mapped memory.
func (fs *FS) HasMapped() bool { return fs.mapped > 0 }

// DropMappings removes the real mappings of all processes, and closes their descriptors. The FS cannot be used afterwards.
func (fs *FS) DropMappings() {
	syscall.RawSyscall(syscall.SYS_MUNMAP, firstAddress, fs.mapped, 0)
	for _, m := range fs.mirrors {
		syscall.Close(m.fd)
	}
}

// find returns the index of the first mapping that ends after an address.
func (mem *Memory) find(addr uintptr) int {
	return sort.Search(len(mem.mappings), func(i int) bool { return mem.mappings[i].End > addr })
}

func (mem *Memory) insert(m *mapping) {
	mem.mappings = slices.Insert(mem.mappings, mem.find(m.Addr), m)
}

// overlapping returns the mappings that have addresses in a range.
func (mem *Memory) overlapping(r Range) (found []*mapping) {
	for _, m := range mem.mappings[mem.find(r.Addr):] {
		if m.Addr >= r.End || r.Len() == 0 {
			break
		}
		found = append(found, m)
	}
	return found
}

// Covers reports whether all of a range is mapped.
func (mem *Memory) Covers(r Range) bool {
	var mapped uintptr
	for _, m := range mem.overlapping(r) {
		mapped += m.within(r).Len()
	}
	return mapped == r.Len()
}

// split makes sure that no mapping reaches across an address.
func (mem *Memory) split(addr uintptr) {
	i := mem.find(addr)
	if i == len(mem.mappings) || mem.mappings[i].Addr >= addr {
		return
	}
	lower := mem.mappings[i]
	upper := new(*lower)
	upper.Addr = addr
	upper.offset = lower.offsetOf(addr)
	lower.End = addr
	upper.attach()
	mem.insert(upper)
}

// extract removes a range from the list of mappings, and returns what was there.
func (mem *Memory) extract(r Range) []*mapping {
	mem.split(r.Addr)
	mem.split(r.End)
	removed := mem.overlapping(r)
	mem.mappings = slices.Delete(mem.mappings, mem.find(r.Addr), mem.find(r.End))
	return removed
}

// Map is mmap(2). f is nil for anonymous memory. With MAP_FIXED the range has to be covered; otherwise only its length counts.
func (mem *Memory) Map(r Range, prot, flags int, f *File, offset int64) (uintptr, syscall.Errno) {
	m := &mapping{file: f, offset: offset, shared: f != nil && flags&syscall.MAP_SHARED != 0}
	fd := -1
	if f != nil {
		if !f.readable() || m.allow(prot) != 0 {
			return 0, syscall.EACCES
		}
		if !f.Inode.Is(syscall.S_IFREG) || f.Inode.IsGenerated() {
			return 0, syscall.ENODEV
		}
		m.attach()
		fd = f.Inode.mirror.fd
	}
	addr := r.Addr
	if flags&syscall.MAP_FIXED == 0 {
		addr = mem.fs.nextAddress()
	}
	flags &= syscall.MAP_SHARED | syscall.MAP_PRIVATE | syscall.MAP_ANONYMOUS | syscall.MAP_NORESERVE | syscall.MAP_FIXED
	addr, errno := mem.linux(syscall.SYS_MMAP, addr, r.Len(), uintptr(prot), uintptr(flags), uintptr(fd), uintptr(offset))
	if errno != 0 {
		m.detach()
		return 0, errno
	}
	mem.fs.mapped += r.Len()
	m.Range = Range{addr, addr + r.Len()}
	for _, replaced := range mem.extract(m.Range) {
		replaced.detach()
	}
	mem.insert(m)
	return addr, 0
}

// Unmap is munmap(2).
func (mem *Memory) Unmap(r Range) {
	for _, m := range mem.extract(r) {
		mem.linux(syscall.SYS_MUNMAP, m.Addr, m.Len())
		m.detach()
	}
}

// Detach makes the shared mappings of the files that a caller has opened private, so that no later store reaches those files.
func (mem *Memory) Detach(c *Caller) {
	for _, m := range mem.mappings {
		if m.stores && m.file.caller == c {
			const prot, flags = syscall.PROT_READ | syscall.PROT_WRITE, syscall.MAP_PRIVATE | syscall.MAP_FIXED
			mem.linux(syscall.SYS_MMAP, m.Addr, m.Len(), prot, flags, uintptr(m.file.Inode.mirror.fd), uintptr(m.offset))
			m.detach()
			*m = mapping{Range: m.Range}
		}
	}
}

// Free removes all mappings.
func (mem *Memory) Free() { mem.Unmap(Range{End: math.MaxUint64}) }

// Grow is mremap(2) with MREMAP_MAYMOVE, for a covered range that is not empty, and a greater length in whole pages.
func (mem *Memory) Grow(r Range, length uintptr) (uintptr, syscall.Errno) {
	addr, errno := mem.Map(Range{End: length}, syscall.PROT_NONE, syscall.MAP_PRIVATE|syscall.MAP_ANONYMOUS, nil, 0)
	if errno != 0 {
		return 0, errno
	}
	to := Range{addr, addr + length}
	if _, errno := mem.linux(syscall.SYS_MREMAP, r.Addr, r.Len(), length, unix.MREMAP_MAYMOVE|unix.MREMAP_FIXED, addr); errno != 0 {
		mem.Unmap(to)
		return 0, errno
	}
	mem.extract(to)
	parts := mem.extract(r)
	for _, merged := range parts[1:] { // Linux has taken them for one mapping
		merged.detach()
	}
	parts[0].Range = to
	mem.insert(parts[0])
	return addr, 0
}

// Protect is mprotect(2), for a covered range.
func (mem *Memory) Protect(r Range, prot int) syscall.Errno {
	for _, m := range mem.overlapping(r) {
		if errno := m.allow(prot); errno != 0 {
			return errno
		}
	}
	_, errno := mem.linux(syscall.SYS_MPROTECT, r.Addr, r.Len(), uintptr(prot))
	return errno
}

// Discard is madvise(2) with MADV_DONTNEED: private pages lose their stores.
func (mem *Memory) Discard(r Range) {
	for _, m := range mem.overlapping(r) {
		part := m.within(r)
		mem.linux(syscall.SYS_MADVISE, part.Addr, part.Len(), syscall.MADV_DONTNEED)
	}
}

// Sync is msync(2) with MS_SYNC.
func (mem *Memory) Sync(r Range) syscall.Errno {
	for _, m := range mem.overlapping(r) {
		part := m.within(r)
		isGone := part.Addr >= part.End // during the sync of an earlier one
		if isGone || !m.shared || !m.file.writable() {
			continue
		}
		size := m.file.Inode.size
		s := durable.Span{Off: m.offsetOf(part.Addr), End: min(m.offsetOf(part.End), size)}
		if s == (durable.Span{End: size}) {
			s = durable.WholeFile
		}
		if errno := m.file.sync(s, true); errno != 0 {
			return errno
		}
	}
	return 0
}
