//go:build unix

package host

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/distkit/dist/internal/sys/procfs"
)

// Binary returns the path by which to start this binary, and a key that distinguishes it from other programs. A binary that was
// removed or replaced while it runs is still available under /proc.
func Binary() (path, key string, err error) {
	path, err = os.Executable()
	if err != nil { // on Linux without /proc
		if path, err = exec.LookPath(os.Args[0]); err != nil {
			return "", "", fmt.Errorf("/proc is not available, so look up this executable by os.Args[0]: %w", err)
		}
		if path, err = filepath.Abs(path); err != nil {
			return "", "", err
		}
	}
	const running = "/proc/self/exe"
	key, err = procfs.FileKey(path)
	if own, gone := procfs.FileKey(running); gone == nil && own != key {
		return running, own, nil
	}
	return path, key, err
}
