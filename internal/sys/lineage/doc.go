// Package lineage finds the processes that belong to a node: its first process and all descendants,
// even if they move to another session or process group, or are reparented.
//
// Without privileges, Linux has no single way to follow descendants. A process
// belongs to a node if any of these holds:
//
//   - It is in the process group of the node's first process.
//   - It has the node's mark, a resource limit that children inherit.
//   - It has the node's id in its environment, and runs as this user.
//   - Its parent belongs to the node.
//
// All of this needs /proc. On other systems, package procgroup does this job.
package lineage

// Env is the environment variable that holds a node's id: "RUN/NUMBER".
const Env = "DIST_RUN_ID"
