// Package node is the server that the test binary becomes when it is started as a node. It runs
// the functions that the test calls, keeps the state of the current lease, and sends log
// messages, emitted values and barrier arrivals back.
//
// Package dump recognizes nodeSide.call and protect in stack dumps by name.
//
// The packages below this one are used by both the node and the test process:
//
//	functions   the table of functions that nodes can run
//	nodeproto   the messages between a test and its nodes
//	profile     profiles the current process
package node
