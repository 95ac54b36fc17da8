// Package disk has no code. The packages below it are the test process's side of a node's disk:
//
//	volume   starts a node's file system, and sends it commands such as a power failure
//	record   the log of a node's file operations
//	crash    the directories that a crash can leave, computed from such a log
//
// The file system itself is [github.com/distkit/dist/internal/cluster/disk/fusefs], which only the bootstraps that need it import.
package disk
