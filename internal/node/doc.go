// Package node is the server that the test binary becomes when it is started as a node. It runs
// the functions that the test calls, keeps the state of the current lease, and sends log
// messages, emitted values and barrier arrivals back.
//
// Package dump recognizes nodeSide.call and protect in stack dumps by name.
package node
