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

// ReadFile reads a file without making it an input of Go's test cache. The cache would not keep the result of a test that has
// read a recently written file.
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
	if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF { // the file may have shrunk since Stat
		return nil
	}
	return b[:n]
}

// List returns the names in a directory, also bypassing the test cache.
func List(dir string) []string {
	f := openUnnoticed(dir)
	if f == nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(-1)
	return names
}

// ModTime returns when a file or directory was last modified, also bypassing the test cache.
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
