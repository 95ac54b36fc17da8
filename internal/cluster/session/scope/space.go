package scope

import (
	"cmp"
	"errors"
	"os"
	"syscall"
)

// LacksSpace reports whether so many bytes do not fit into the directory that has the nodes' files and logs.
func LacksSpace(bytes int) bool {
	root, err := TempRoot()
	if err == nil {
		var f *os.File
		if f, err = os.CreateTemp(root, "space-"); err == nil {
			defer os.Remove(f.Name())
			_, err = f.Write(make([]byte, bytes))
			err = cmp.Or(err, f.Close())
		}
	}
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// CheckLogs returns an error if the nodes cannot write their logs. Only a log tells a panic from an exit that may be excused.
func CheckLogs() error {
	if LacksSpace(4 << 10) {
		return errors.New("not checked: the nodes cannot log their crashes, because " + os.TempDir() + " is full: free some space, or set TMPDIR")
	}
	return nil
}
