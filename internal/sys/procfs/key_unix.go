//go:build unix

package procfs

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// FileKey tells a file from all others, by whichever name it is reached, /proc/PID/exe included.
func FileKey(name string) (string, error) {
	var st unix.Stat_t
	if err := unix.Stat(name, &st); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino), nil
}
