// Package check checks recorded histories for consistency. Each checker is a function of recorded
// data: it needs no test and no cluster, and does not modify its input.
//
// A checker returns one of three verdicts. An approximate check returns only the verdict for which
// it is sound, and a history that could not have shown a violation is Unknown, never Valid.
//
// The packages below this one produce histories, store them, and run further checks:
//
//	oplog         a history as plain data
//	clients       runs the clients of a workload against a cluster, and records their history
//	isolation     checks transactions against an isolation level
//	verdict       selects the checker for a workload's history, and formats its result
//	historyfile   encodes a history for a test's artifacts
//	jepsen        reads the histories that Jepsen writes
//	simulated     generates histories whose verdict is known, for tests and benchmarks
package check
