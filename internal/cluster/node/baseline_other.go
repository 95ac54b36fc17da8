//go:build !linux

package node

// Without /proc only goroutines are compared.
func sockets() []string                          { return nil }
func children() []string                         { return nil }
func forked() int64                              { return 0 }
func orphans() []string                          { return nil }
func describeSocket(inode string) (string, bool) { return inode, false }
func describeChild(pid string) string            { return pid }
