// Package gotest runs campaigns in a test binary. It is the only part of a campaign that knows package testing, and the flags,
// variables, directories and signals of its process.
//
//	Search         explore.Run: a subtest for each saved plan, and one for new trials
//	install        stands in for each test function that is simulated, which package suite then runs
//	SweepContext   gives sweeps the same rules for -timeout and Ctrl-C
//
// The binary of simulated trials has only guest.go, trials.go and interrupt.go.
package gotest
