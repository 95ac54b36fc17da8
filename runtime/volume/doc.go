// Package volume gives a node a disk that can lose its power, seen from the test process.
//
// The disk is an ordinary directory, and all but the node see it as that. The node sees it
// through a file system of its own (FUSE), which package [github.com/distkit/dist/disk] serves:
//
//   - The test binary is run again as the server of the disk. It never starts a process, and
//     never looks at what it serves: otherwise it could wait for itself.
//   - A node begins as the test binary run again in a mount namespace of its own. It mounts the
//     disk over its directory, hands the descriptor of /dev/fuse to the server, and then
//     becomes the node's program (launch_linux.go).
//
// Linux does not pass sync(2) and syncfs(2) on to FUSE. The test process catches them with package
// nettrace, and tells the server (sync_linux.go).
//
// The mount ends with the processes that see it, and the connection with the server,
// whatever ends them. Nothing of either has a name in the file system.
//
// Where a user may not mount in a namespace, the test process has fusermount3 mount the disk instead
// (fusermount_linux.go). The whole machine sees that mount, and it has to be removed.
//
// This package is in every test binary, and package disk only in those whose tests use disks:
// it tells this one of itself by [Link].
package volume
