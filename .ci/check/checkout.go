package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// A snapshot has the state of each file of the checkout, by its path. It includes the files that are
// not committed, except those that git ignores.
type snapshot map[string]fileState

type fileState struct {
	// contents is the same in every clone. It has the file's type, its permission to execute, and a hash.
	contents string
	// changed is the time of the inode's last change. Unlike the contents and the time of modification,
	// it shows an edit that has been undone.
	changed unix.Timespec
}

func takeSnapshot() (snapshot, error) {
	list, err := output("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, fmt.Errorf("list the files of the checkout: %w", err)
	}
	files := make(snapshot)
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		state, err := readState(name)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENOTDIR): // deleted, and still in git's index
		case err != nil:
			return nil, fmt.Errorf("hash %s: %w", name, err)
		default:
			files[name] = state
		}
	}
	return files, nil
}

func readState(name string) (fileState, error) {
	var stat unix.Stat_t
	err := unix.Lstat(name, &stat)
	var data []byte
	switch stat.Mode & unix.S_IFMT {
	case unix.S_IFREG:
		data, err = os.ReadFile(name)
	case unix.S_IFLNK:
		var target string
		target, err = os.Readlink(name)
		data, _ = os.ReadFile(name) // it need not lead to a file
		data = append(data, target...)
	}
	return fileState{fmt.Sprintf("%o %x", stat.Mode&(unix.S_IFMT|unix.S_IXUSR), sha256.Sum256(data)), stat.Ctim}, err
}

// paths returns the paths of the files, sorted.
func (s snapshot) paths() []string { return slices.Sorted(maps.Keys(s)) }

// changedSince returns the sorted paths of the files that have been written, added or deleted.
func (s snapshot) changedSince(earlier snapshot) []string {
	both := maps.Clone(s)
	maps.Copy(both, earlier)
	return filter(both.paths(), func(name string) bool { return s[name] != earlier[name] })
}

// output runs a program, and returns its standard output. An error includes its standard error.
func output(program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, exit.Stderr)
	}
	return out, err
}
