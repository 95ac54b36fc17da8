//go:build unix

package hook

import (
	"syscall"
	"unsafe"
)

// Attach makes sites follow the Board in a file, which the test keeps locked while it runs. Without such a file sites do nothing.
// Attach must be called before any site is reached.
func Attach(path string) {
	fd, err := syscall.Open(path, syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		return
	}
	defer syscall.Close(fd)
	shared, _, err := Map(fd)
	if err != nil {
		return
	}
	board, orphaned = shared, func() bool {
		fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		if err != nil {
			return true
		}
		defer syscall.Close(fd)
		return syscall.Flock(fd, syscall.LOCK_SH|syscall.LOCK_NB) == nil
	}
}

// Map maps an open file, which must have the size of a Board, and returns the Board in it.
func Map(fd int) (_ *Board, unmap func(), err error) {
	memory, err := syscall.Mmap(fd, 0, int(unsafe.Sizeof(Board{})), syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return nil, nil, err
	}
	return (*Board)(unsafe.Pointer(&memory[0])), func() { syscall.Munmap(memory) }, nil
}
