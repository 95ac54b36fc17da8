// Package volume is the test process's side of a node's simulated disk, which supports power
// failures.
//
// The disk is an ordinary directory, and every process except the node sees it as one. The node
// sees it through a FUSE file system, which package [github.com/distkit/dist/internal/cluster/disk/fusefs] serves:
//
//   - The test binary is run again as the server of the disk. It never starts a process, and
//     never accesses the file system that it serves: otherwise it could deadlock.
//   - A node starts as a new process of the test binary, in its own mount namespace. It mounts the
//     disk over its directory, passes the descriptor of /dev/fuse to the server, and then
//     execs the node's program (launch_linux.go).
//
// Linux does not pass sync(2) and syncfs(2) on to FUSE. The test process catches them with package
// nettrace, and tells the server (sync_linux.go).
//
// The kernel removes the mount when the last process in its namespace exits, and closes the FUSE
// connection when the server exits, even after a kill. Neither leaves anything in the file system.
//
// Where a user may not mount in a namespace, the test process has fusermount3 mount the disk instead
// (fusermount_linux.go). The whole machine sees that mount, and it has to be removed.
//
// This package is linked into every test binary, but package fusefs only into binaries whose tests
// use disks. Package fusefs registers itself by calling [Link].
package volume
