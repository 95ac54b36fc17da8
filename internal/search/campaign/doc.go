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
//
// Test functions that do not call explore.Run have no plans. Package internal/sim/suite simulates those.
package campaign
