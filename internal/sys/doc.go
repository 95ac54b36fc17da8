// Package sys has no code. The packages below it wrap the operating system and the go command: processes,
// sockets, lock files, mounts, and the flags of go test. They know nothing of clusters, leases or trials.
package sys
