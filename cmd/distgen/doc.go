// Distgen writes the bootstrap files of distributed tests: for each package
// whose tests need clusters, the plan of those needs, the table of functions
// that may run on nodes, and a TestMain where the package has none of its own.
//
//	distgen [-n | -diff] [-C dir] [-tags list] [packages]
//
// Most people have one line in a file of the package and never type the command:
//
//	//go:generate go tool distgen
//
// The README shows how to add distgen to a module as a
// tool. Run go generate after a change of a directive, or of the functions that
// run on nodes; distgen ./... does so for all packages at once. Commit the files:
// whoever runs the tests then needs nothing but the go command.
//
// # When a file is stale
//
// A test fails with DIST-BOOTSTRAP-STALE if its directive asks for something that
// the bootstrap does not have, and so does a new test. No test runs on what was meant
// before. Words that were taken away, and directives above the package clause, are for
// distgen -diff and distvet to notice.
//
// # Files that are no longer needed
//
// distgen removes them. But go generate lists its files before it runs any command, and
// fails if one is then missing. So distgen empties a file that go generate may have yet to
// read, and leaves only go:generate lines in it that remove the file. The file stays if
// go generate does not read it afterwards: because it is in another package, or behind a
// tag that is not set. It has no code, and -diff ignores it. The next go generate of its
// package removes it, and so does a run of distgen outside go generate.
//
// # Output
//
// There is one line for each file written, emptied or removed. The patch of -diff fits git
// apply. Mistakes are told all at once, as file:line:col: text, and the packages
// without any are generated all the same. These are mistakes:
//
//   - a package that cannot be read, or whose calls of package dist do not compile;
//   - a directive, or a call of dist.Require, that leaves in doubt what a test needs;
//   - a need that distributed.toml rules out everywhere: more nodes than max_nodes
//     without a min that fits, or a program that is not there or, with the word
//     simulate, cannot be simulated;
//   - a mistake in distributed.toml itself;
//   - a function that a generated file cannot name, such as an unexported one of another
//     package, or an instance whose type argument is declared inside a function.
//     dist.Register is for those.
//
// Other errors of the compiler are for go test to tell: go generate gives up a package at
// the first command that fails, and the next one may be about to write the mock anew that
// is older than its interface. No bootstrap is removed, and no test is left out, because of them.
//
// A name in the key after of distributed.toml that is near to that of a group, and that no
// test here has, is told in the same form. It is no mistake: tests elsewhere may have the group.
//
// A TestMain that does not begin with dist.Main gets a warning, with the code to write. The files
// are written, and the exit status stays 0. //dist:ignore silences it, as it does for distvet.
//
// distvet reports everything else. What only the environment or the machine rules out is
// told when the tests run.
//
// The exit status is 0 if all is as it should be, 1 if -diff found a difference, and 2 if
// there was a mistake. Package generator says what is in the files.
package main
