// Package generator finds out what the bootstrap files of a module's test
// packages should be.
//
// A bootstrap (dist_gen_test.go and its kin) tells the runtime what the
// analyzer found: which tests need clusters, and which functions may run on
// nodes. [Generate] answers in five steps, each in a file of its own:
//
//   - scan: read the test files as text, to find the few packages that matter;
//     where there is none, the go command is never started;
//   - load: one packages.Load of those, with the tag distgen, which hides every
//     bootstrap written before;
//   - analyze: run the analyzer, whose Result is the plan;
//   - check: hold the plan against distributed.toml;
//   - render: write the files into memory.
//
// Generate changes nothing, prints nothing and knows no flags. What it returns
// can be shown (distgen -n, -diff), handed to go test -overlay (dist test), or
// made true on disk with [File.Commit] (distgen).
//
// # The files
//
//   - dist_gen_test.go is for the package and its tests.
//   - dist_gen_x_test.go is for the external test package, package p_test.
//   - dist_gen_linux_only_test.go, dist_gen_x_race_only_test.go and the like are for
//     tests and functions behind a build constraint, and have the same constraint. So
//     what is in every build does not depend on the tags that distgen was run with.
//
// A file has the plan (the tests that need clusters, their needs, and where
// distributed.toml was found), the functions that the tests name as node functions, and
// one TestMain for each test binary. A package with a TestMain of its own gets none.
//
// The contents depend on the sources alone: no time, no version, no absolute path. A file
// that says the same to the compiler already is not touched: line endings, comments, long
// lines and the order of imports are up to the tools of its repository. A file that
// nothing needs any more is removed, but never because of what cannot be read: a test file
// in UTF-16, one that was cut, a helper package with the markers of a merge or in a module
// that is not there are mistakes, or are asked of the go command. Files behind the
// constraint of another build stay as they are, because what they cover was not looked at:
// run distgen with -tags for each set of tags. go generate -tags does not tell distgen of
// them, but distgen adds those that the file with the go:generate line needs
// ([Options].File).
//
// distgen knows its own files by name and header. A file that was cut short, or has the
// conflict markers of a merge, is written again. The tag distgen hides the files from
// distgen itself, so none of them can keep the package from being loaded. A file of such a
// name that somebody else wrote is never touched, and is a mistake of its package.
//
// # Speed
//
// Where no test file imports dist, has a directive, or imports a package that comes to
// dist, nothing is loaded. The remaining packages are loaded once, together, and all that
// they import comes from the build cache.
//
// The scan is there because the go command would have to resolve every import of every
// package to answer the same. For go-ethereum v1.16.0 that is 1.5 s of processor time by
// go list -deps -test, where the scan takes 0.1 s.
package generator
