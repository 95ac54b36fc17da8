// Package simbuild builds the test binaries that simulated trials run, with an edited runtime and linker.
//
// [BuildSimulation] builds the tests of one package that uses dist, with its programs linked in. [BuildSuite] builds the tests of
// any packages for distkit simulate, and computes the keys under which their results are cached. Package gobuild runs the go
// command for both.
package simbuild
