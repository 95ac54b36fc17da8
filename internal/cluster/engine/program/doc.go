// Package program turns a [program.NAME] section and one node's identity into
// a running process that is ready. It has package gobuild build the program, fills in the
// templates, has an engine start the process, waits until the process answers,
// and stops it. Whoever starts a node with this package owns that node.
//
// A test binary of go test -c can run without Go and without the sources, if a
// variable names the executable: DIST_PROGRAM_NAME_COMMAND=/path/to/server.
//
// # The process
//
// Each node has a working directory of its own, with mode 0700 and empty at first. It outlives a
// restart. The environment is that of the test, with env added. The output of the process goes
// into one file. Node.Log returns the name of this file.
//
// # Go's test cache
//
// The Inputs of an [Executable] make Go's test cache depend on the files of a program, so that go
// test runs the tests again after an edit of the program. These files are:
//
//   - the sources of its copy and its inputs, with all that is in them, and the files that its section names;
//   - the sources and embedded files of packages in the module, in the
//     workspace, and in modules that a replace directive takes from a directory;
//   - the directories of those packages, which change with each new file;
//   - go.mod, go.sum, go.work, go.work.sum and vendor/modules.txt;
//   - the executable itself, if the program is a command;
//   - [inputs.Unknown], if the program is an image that is named by a tag and not by a digest.
//
// [CacheInputs] adds inputs.Unknown unless the section lists its inputs.
//
// # Readiness
//
// [Start] makes the check that the program's ready asks for: every 2 ms at first,
// and later every 50 ms. A command runs every 500 ms later on. An answer that takes
// more than 2 seconds counts as none, but a command may take longer. The rules:
//
//   - http: a status of 2xx. A redirect does not count.
//   - https: the same over TLS. The certificate is not verified, and the client has none.
//   - log: any line since the process has started, even if it is incomplete.
//     Choose a line that the program prints after it has begun to listen. Lines
//     of package log begin with the time, so a pattern must not begin with ^.
//   - exec: status 0. The command has the directory and the environment of the
//     node.
//   - grpc: SERVING for the server as a whole, without TLS.
//   - without ready: each port accepts a connection. A program without ports is ready
//     as soon as it runs. If its image has a HEALTHCHECK, that has to exit with status 0 too.
//
// For tcp and without ready, a connection to PostgreSQL does not count while the server answers
// that it cannot accept sessions (57P03). This applies to port 5432 of a container, and to the
// ports of an executable named postgres.
//
// Start gives up early if waiting cannot help: the process has ended, the
// command cannot be started, or a gRPC server has no health service.
//
// Another process may listen on the address of a node before the node does. If
// somebody answers there before the start, the node is ready only when one of
// its own processes listens on the address. That needs /proc.
//
// [Healthy] makes the same check once, on a node that was ready. A line in the
// log cannot be checked twice, so a node that is ready by its log is healthy while it runs.
//
// # Stopping
//
// [Spec.Stop] sends the signal to the first process of the node, which knows how to
// end its children. After the grace, the whole process group is killed.
//
// This package has its own small clients for HTTP and gRPC. It is linked into
// every test binary, and the libraries for these protocols import net/http and crypto/tls. TLS is spoken by a
// helper program, which the go command builds once from source that is embedded here. The plain
// protocols cannot move there: a simulation starts no helper, and a machine without Go cannot build it.
package program
