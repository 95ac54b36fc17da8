// Package fusermount mounts disks with the setuid helper fusermount3, for users who may not mount in
// a user namespace, as on Ubuntu 24.04.
//
// Every process on the machine sees such a mount. Yet one path has to lead the node to its disk,
// the test to the plain directory, and each verifier of explore.Crashes to its own crash state. So
// the path runs through a symbolic link whose target depends on which process follows it, like
// /proc/self:
//
//	node-1                   the plain directory
//	node-1.disk/node-1       the disk's mount point
//	node-1.fuse              the mount point of a file system that holds only the link
//	node-1.fuse/to/node-1    the path that all processes use for the node's directory
//
// Both file systems are mounted only while the node runs. Otherwise "to" is an ordinary link to the
// plain directory. The link is not the last element of the path, because removing, renaming or
// walking a directory does not follow a link in that position.
//
// The kernel does not remove these mounts when their processes exit. Code that removes a directory
// must therefore call [UnmountBelow] first.
package fusermount
