// Package program turns a [program.NAME] section and one node's identity into
// a running process that is ready. It builds the program, fills in the
// templates, has an engine start the process, waits until the process answers,
// and stops it. Whoever starts a node with this package owns that node.
//
// # Building
//
// [Build] runs go build in the directory of distributed.toml, with the flags
// that the test binary was built with: see [TestFlags]. A few things follow from that:
//
//   - A package of another module has to be required by go.mod, unless it names a version.
//     "go get -tool" does that. Without -tool, the next go mod tidy removes the requirement,
//     because no package imports the program.
//   - A -modfile for another module than that of distributed.toml is left out.
//   - Programs are stamped with the state of version control only if -buildvcs is given.
//
// Builds are kept in dist/build in the user's cache directory, one for each
// combination of package, flags and environment. If that directory cannot be
// written, builds are in the directory of the run. If several processes want
// the same build, one builds and the others wait. If neither the sources
// nor the environment of the go command have changed, go build does not run. A
// build that nobody has used for a week is removed. Beyond 4 GiB, so are the least recently
// used ones, unless they were used in the last hour or by a process that still runs.
//
// A package that names a version is built from sources that are only there meanwhile:
//
//   - "example.com/srv@v1.2.3" in an empty module that requires this version, as if by
//     go install, but with the module's exclude directives, and those of its replace directives
//     that name a module and not a directory;
//   - "./cmd/kv@v1.2.0" in all files of this commit of the repository, as git checks them out:
//     filters such as those of git-lfs run, and submodules are not there.
//
// GOWORK, -mod and -modfile of the tests do not count there, and neither does -cover: the
// lines of another version would be taken for those of the present files. A version of a
// module is never built again, and a revision only if its name means another commit.
//
// # Failpoints
//
// With failpoints = true, go.etcd.io/gofail rewrites copies of the files that have gofail
// comments, whichever module they are of, and the go command reads the copies in place of the
// files (go build -overlay). Neither the module nor the module cache is written to. The runtime
// of gofail becomes a package of the module that the program is built in, so no go.mod has to
// require it, and all dependencies have the versions that they have without it. A failpoint has
// the name that its comment gives it; if packages share a name, those of the packages before it:
// example.com/kv/store/beforeSave. Such a build is never one for coverage: the tool for that
// reads the files themselves.
//
// # Commands
//
// A command is looked up in PATH, without directories that are relative. A
// command with a slash is relative to distributed.toml. No shell is involved.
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
// [Touch] makes Go's test cache depend on the files of a program, so that go
// test runs the tests again after an edit of the program. These files are:
//
//   - the sources of its copy and its inputs, with all that is in them, and the files that its section names;
//   - the sources and embedded files of packages in the module, in the
//     workspace, and in modules that a replace directive takes from a directory;
//   - the directories of those packages, which change with each new file;
//   - go.mod, go.sum, go.work, go.work.sum and vendor/modules.txt;
//   - the executable itself, if the program is a command;
//   - [Uncached], if the program is an image that is named by a tag and not by a digest.
//
// [CacheInputs] adds Uncached unless the section lists its inputs.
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
// [Stop] sends the signal to the first process of the node, which knows how to
// end its children. After the grace, the whole process group is killed.
//
// This package has its own small clients for HTTP and gRPC. It is linked into
// every test binary, and the libraries for these protocols are large. TLS is spoken by a
// helper program, which the go command builds once from source that is embedded here.
package program
