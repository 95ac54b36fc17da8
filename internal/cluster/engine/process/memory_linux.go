package process

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/cluster/wire/ring"
)

// ringSize is how many bytes can be in flight to the other side: one MiB, plus the frame's header. Pages that no data has passed
// through are never allocated.
const ringSize = 1<<20 + 64<<10

// newMemory creates shared memory for a control channel. If the system does not allow that, it returns no memory, which is not an
// error: the channel also has a socket.
func newMemory() (*os.File, wire.Memory) {
	fd, err := unix.MemfdCreate("dist", unix.MFD_CLOEXEC|unix.MFD_NOEXEC_SEAL)
	if err == unix.EINVAL { // before Linux 6.3
		fd, err = unix.MemfdCreate("dist", unix.MFD_CLOEXEC)
	}
	if err != nil {
		return nil, wire.Memory{}
	}
	f := os.NewFile(uintptr(fd), "memory")
	if unix.Ftruncate(fd, 2*(ringSize+int64(ring.HeadSize))) == nil {
		if m := mapMemory(fd); m.In != nil {
			return f, m
		}
	}
	f.Close()
	return nil, wire.Memory{}
}

// mapMemory maps a control channel's memory, with In and Out as the test side sees them.
func mapMemory(fd int) wire.Memory {
	size := ringSize + ring.HeadSize
	b, err := unix.Mmap(fd, 0, 2*size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return wire.Memory{}
	}
	return wire.Memory{In: b[:size], Out: b[size:], Free: func() { unix.Munmap(b) }}
}

// inheritMemory is like mapMemory, for the node's side.
func inheritMemory() (m wire.Memory, err error) {
	m = mapMemory(fdMemory)
	if m.In == nil {
		return m, unix.ENOMEM
	}
	m.In, m.Out = m.Out, m.In
	return m, unix.Close(fdMemory)
}
