// Package passfd sends messages with open file descriptors over a Unix socket, between a test
// process and its helper processes, which run the same binary. It works only on Linux.
package passfd
