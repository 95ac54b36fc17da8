package machine

import "github.com/distkit/dist/internal/sim/kernel/unix"

// legacyEscapes are the escapes that newer architectures lack.
var legacyEscapes = []uint32{
	unix.SYS_FORK, unix.SYS_VFORK, unix.SYS_OPEN, unix.SYS_CREAT, unix.SYS_CHMOD, unix.SYS_MKDIR, unix.SYS_MKNOD,
	unix.SYS_RMDIR, unix.SYS_UNLINK, unix.SYS_RENAME, unix.SYS_LINK, unix.SYS_SYMLINK,
}
