// Package gotest runs campaigns in a test binary. It is the only part of a campaign that knows package testing, and the flags,
// variables, directories and signals of its process.
//
//	Search         explore.Run: a subtest for each saved plan, and one for new trials
//	install        stands in for each ordinary test that is simulated
//	SweepContext   gives sweeps the same rules for -timeout and Ctrl-C
package gotest
