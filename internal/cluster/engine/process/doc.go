// Package process is the embedded engine: a node is the test binary run again,
// as a child of the test process.
//
// An environment variable and inherited descriptors make a node. All of them are
// verified and out of sight before the user's code runs. One descriptor is a socket
// pair, the control channel. Another one is the lifeline, a pipe that nobody writes
// to. On Linux a third one is memory that makes the control channel faster.
//
// # Clean-up
//
// On Linux nothing that a test starts outlives the test process, whether that ends
// by a panic, by -timeout, by ^C or by kill -9. This is who ends what:
//
//   - Nodes, with their process groups. When the test process ends, its end of
//     the lifeline closes. On Linux the kernel then sends SIGKILL to the whole
//     group (F_SETSIG), paused processes included.
//   - The rest of a group whose node has ended or was killed. The test process
//     kills the group before it reaps the node.
//   - Processes that left their node's group (setsid, daemons). They still have
//     the run's id in their environment, and a mark in a limit that they inherit.
//     They are killed with their node, or else by the run's reaper or the next run.
//     This needs /proc.
//   - Directories and logs: by the reaper, or by the next run.
//
// The reaper is one more child. It waits for the test process to end, removes
// what is left, and ends. If the reaper is killed too, the next run cleans up, and
// so does dist clean, by way of [Leftovers].
//
// A process is ended only if its group, its parent, its environment or its mark proves that it
// belongs to the run, and its start time that it is still the same process. Neither a
// name nor a process id alone is enough.
//
// A test binary under the go command also ends when the go command is killed. A
// test binary that was started by hand, or was detached from its parent, goes on.
//
// # Files
//
//   - dist-ID in the temporary directory, with mode 0700, has the logs and the
//     directories of nodes. A locked file tells that the run still lives.
//   - dist/runs in the user's cache directory has an entry for each run, which is
//     locked as long as the run lives. If that directory cannot be written, entries
//     are in dist-runs-UID in the temporary directory.
//
// # Other systems
//
// macOS has neither F_SETSIG nor /proc, so the reaper does the kernel's part:
//
//   - It starts before the first node. Each node's process group is recorded in the run's
//     directory, with its start time; package procgroup has the rules.
//   - A program is executed only after that, by a gate that holds its process meanwhile.
//   - A node of the test binary needs no gate: unless it is paused, it notices the end of
//     the lifeline by itself.
//   - A process that has left its node's group is found only through its parent.
//
// The tests run this code on Linux. On a Linux that hides /proc, a process that leaves its
// node's group is not found, and a test binary finds itself by the name that it was
// started by. On Windows no node is started.
package process
