package host

import (
	"io/fs"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// root is the prefix for the paths of the kernel's files: "" except in tests.
var root string

// Read returns the text of a file of the kernel.
//
// Package os would register the file with the poller. That triples the number of system
// calls, and the first start of a test binary waits for them.
func Read(name string) (string, error) {
	fd, err := unix.Open(root+name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", &fs.PathError{Op: "open", Path: name, Err: err}
	}
	defer unix.Close(fd)
	var text strings.Builder
	var buf [4096]byte
	for {
		n, err := unix.Read(fd, buf[:])
		switch {
		case err == unix.EINTR:
		case err != nil:
			return text.String(), &fs.PathError{Op: "read", Path: name, Err: err}
		case n == 0:
			return text.String(), nil
		default:
			text.Write(buf[:n])
		}
	}
}

// Number returns the number that a file consists of; ok is false if the file has something else, such as "max".
func Number(name string) (n uint64, ok bool) {
	text, err := Read(name)
	if err != nil {
		return 0, false
	}
	n, err = strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	return n, err == nil
}

// Field returns the number after a key that begins a line of a file: 12 for "MemTotal:" if the line reads "MemTotal:  12 kB".
func Field(name, key string) (n uint64, ok bool) {
	text, err := Read(name)
	if err != nil {
		return 0, false
	}
	return field(text, key)
}

func field(text, key string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(Value(text, key), 10, 64)
	return n, err == nil
}

// Value returns the word after a key that begins a line of a text; "" if there is none.
func Value(text, key string) string {
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == key {
			return f[1]
		}
	}
	return ""
}
