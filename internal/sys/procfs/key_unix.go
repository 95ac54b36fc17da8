//go:build unix

package procfs

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// FileKey returns a string that identifies a file, by whichever name it is reached, including /proc/PID/exe.
func FileKey(name string) (string, error) {
	var st unix.Stat_t
	if err := unix.Stat(name, &st); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino), nil
}
