// Package leak finds the goroutines, sockets and child processes that a lease has left in a node.
// Only a node without leaks is reused.
package leak
