//go:build unix

package untracked

import (
	"io"
	"os"
	"syscall"
	"time"
)

// maxUnnoticed is how much of a file is read at most, in bytes.
const maxUnnoticed = 16 << 20

// ReadFile reads a file without Go's test cache taking what it says for
// something that the tests depend on: it keeps no result of tests that have read
// what was written just before.
func ReadFile(name string) []byte {
	f := openUnnoticed(name)
	if f == nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	b := make([]byte, min(info.Size(), maxUnnoticed))
	n, err := io.ReadFull(f, b)
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF { // it was longer a moment ago
		return nil
	}
	return b[:n]
}

// List returns the names in a directory, with the same care.
func List(dir string) []string {
	f := openUnnoticed(dir)
	if f == nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(-1)
	return names
}

// ModTime returns when a file or directory was last modified, with the same care.
func ModTime(name string) time.Time {
	f := openUnnoticed(name)
	if f == nil {
		return time.Time{}
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

func openUnnoticed(name string) *os.File {
	fd, err := syscall.Open(name, syscall.O_RDONLY|syscall.O_CLOEXEC|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	return os.NewFile(uintptr(fd), name)
}
