// Package config defines distributed.toml: its schema and defaults,
// the strict reading of it, the environment variables that override it, and
// the detection of CI services.
//
// One table, the one in keys.go, says for every key what its value may be,
// where it is kept and what it means. Reading the file, reading the
// environment, the reference in docs/reference/keys.md and the example at the
// root of the repository all follow it, so that none of them can know of a key
// that the others do not.
//
// Everything is read through [os.LookupEnv], [os.Open] and [os.Stat], each
// variable always and in a fixed order, and nothing is kept between calls: a
// [Load] inside testing's m.Run tells Go's test cache all that the answer
// depends on. The go command compares the size and the time of files. A fresh
// checkout gives distributed.toml and go.mod a new time, so the cache that a CI
// service restores has no results of distributed tests.
//
// # Templates
//
// The command (but for the executable), args and env of a program, and the commands of ready and reset, are templates that see
// a [View] of the cluster from one node. docs/reference/programs.md describes their language. [Load] tries each template on
// clusters of one and of three nodes.
package config
