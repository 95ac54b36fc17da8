// Package quota bounds how many nodes run at once on this machine, over all
// processes of a user that start any.
//
// The caller says how many nodes may run (manager.AtOnce) and how many more the free
// memory takes. This package decides who gets room, and when.
//
// # Rules
//
// Room is granted for whole clusters, in the order of the requests: a small cluster
// does not overtake a large one. These rules keep the queue moving:
//
//   - Idle clusters ([Grant.Idle]) are evicted when somebody waits, least recently used
//     first.
//   - A process with several requests goes to the end of the queue after each.
//   - Nobody waits for a cluster whose holder waits for them. A process that holds a
//     cluster gets another one without room when [Request.Stuck] says so, and at once if
//     that is nil. So does a go test that a test with a cluster has started.
//     [Grant.Over] says how many nodes are too many.
//   - A request for more than all there is waits until nothing else runs, and then
//     runs alone.
//   - A process that is stopped (^Z) when its turn comes is passed over after a
//     second.
//
// A test that waits says after a second for whom, and again every half minute.
//
// # Files
//
// The processes share a private directory of the user: dist/allowance in the user's
// cache directory, or dist-allowance-UID in the temporary directory if the former cannot
// be written. Each machine has a directory of its own in there, since several may
// share a home.
//
// Each process has a file there, which it has locked as long as it lives. The file's name
// says what the process has and wants, so that a list of the directory is the whole
// table (table.go). A change renames the file, under a lock that all share: there is
// nothing that could be half written. Who may have room, and who has to wait, is a pure
// function of the table. What is in the file is only shown to those who wait.
//
// Beside its file each process has a named pipe. A byte in there wakes the process: the
// first in the queue when somebody makes room, and who has idle nodes when somebody
// waits. Nobody has to look now and then who does not wait.
//
// Nothing has to be cleaned up by hand. When a process ends, in whatever way, the kernel
// releases its lock. Whoever waits for the process, or comes next, finds that and removes
// the file. A process whose file was removed makes a new one as soon as it takes or gives
// back nodes.
//
// If nothing can be written, or the system cannot rename a locked file, the number of
// nodes is not limited, and [Request.Warn] is told once in a process: tests are worth
// more than the limit.
//
// # Several users
//
// The files of other users cannot be believed, so each user has an allowance of
// their own, and so has each container with its own home directory. If several share a
// machine, give each a part by DIST_RESOURCES_MAX_NODES_ON_MACHINE.
package quota
