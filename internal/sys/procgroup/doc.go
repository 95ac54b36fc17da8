// Package procgroup pauses and kills a node's processes on systems that lack the mechanisms of
// package lineage, such as macOS. All it needs is a process table with parents, process groups and
// start times.
//
// A node's processes are its first process, its process group, and their descendants. A daemon that
// has left the group and whose parent has exited is not found.
//
// Each [Group] has a record in a directory, so that another process can kill what is
// left after the owner has died: see [KillRecorded]. A process id proves nothing by
// then, so a process is signalled only if start times show that it is the node's.
//
// On Linux only tests use this package.
package procgroup
