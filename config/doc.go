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
// The command (but for the executable), args and env of a program, and the
// commands of ready and reset, are templates in the syntax of text/template. They
// see a [View] of the cluster from one node:
//
//   - .Name, .Index, .Dir: this node.
//   - .Listen "port": the host:port that this node binds.
//   - .Addr "port": the host:port that others dial.
//   - .Addrs "port": a list of those of all nodes, by index.
//   - .Cluster, .Size: the id of the cluster, and the number of its nodes.
//   - .Nodes: all nodes, for range. Each has Name, Index, Dir, Listen and Addr.
//   - .Beside: the directory of distributed.toml.
//   - .Group "name": another group, which has Name, Size, Nodes, Addrs and URL.
//
// if, with, range, break, continue and variables work as in text/template. The
// functions are:
//
//   - join LIST SEPARATOR: a list as one text; also LIST | join SEPARATOR.
//   - host ADDR, port ADDR: the halves of a host:port.
//   - add N…: a sum, for programs that count from 1.
//   - index LIST N: an element, counted from 0.
//   - quote X: a text in double quotes, as Go writes it.
//   - omit: drops the whole argument in which it stands.
//   - print, printf, len, and, or, not, eq, ne, lt, le, gt, ge.
//
// The language is stricter than text/template. An unknown field, function or
// port is an error, and so are a list that is printed without join and a string
// that is compared with a number. [Load] finds these errors, also in branches that
// are not taken: it tries each template on clusters of one and of three nodes.
// template, define and block do not exist. A result has at most 128 KiB, which is
// what Linux allows for one argument.
package config
