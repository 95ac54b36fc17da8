// Package campaign is what a test does with trials: it replays saved plans, searches for failures, shrinks them, compares
// simulated ones with real processes, and saves them.
//
//	Test, Backend ──► New ──► Campaign ── Replay, Search ──► Result
//	                              │
//	                              └─► Event, while it works
//
// A campaign takes everything as arguments, and returns data. It needs no testing.T, reads no flag, variable or directory of its
// process, and prints nothing. So several can run at once, for different packages, and its decisions are tested on a fake system.
//
//	output   words events and results
//	gotest   runs campaigns in a test binary: settings, subtests, and the choice of a backend
//	policy   decides what the trials of an ordinary test amount to
//	suite    simulates the tests without nodes of some packages, for distkit simulate; each subtest has its own verdict there
//	known    reads the failures that a user of that command has accepted
package campaign
