// Package crashstate builds, from a record of file operations, the directories that a crash can leave,
// as ALICE does (Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014).
//
// [New] replays the record once and keeps every version of each file and directory. After that,
// building a state takes time in proportion to its size, not to the length of the record. The
// package has no side effects, apart from [Tree.Write] and [Read].
//
// The record says which names the disk has made durable. A [Model] says what else survives.
package crashstate
