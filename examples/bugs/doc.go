// Package bugs shows known bugs of released servers. Each test runs one scenario against two releases, and
// passes if the first release has the bug and the second does not. The numbers identify the public reports:
// TestEtcd14370 is https://github.com/etcd-io/etcd/issues/14370.
package bugs

//go:generate go tool distgen
