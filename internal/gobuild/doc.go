// Package gobuild makes executables with the go command, and caches them: the programs of nodes, the engines, the readiness
// probe, and other builds of the test binary.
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
package gobuild
