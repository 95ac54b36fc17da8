// Package jetstream searches NATS JetStream for bugs, with tests that target no particular bug.
//
//	DIST_EXPLORE=10m go test -v -timeout=0 -tags enable_antithesis_sdk
//
// The tag switches on the server's own assertions. DIST_PROGRAM_NATS_PACKAGE selects another release, and
// NATS_FAULTS=kills, crashes, outages or damage other faults. NATS_ACTIONS=step-down,scale selects some of the
// actions of an operator, and NATS_ACTIONS=none leaves them all out. The saved plan needs step-down, so add
// -run=TestExplore/search to go without it.
package jetstream

//go:generate go tool distgen
