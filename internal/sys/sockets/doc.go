// Package sockets asks Linux about the TCP and UDP sockets of this network namespace, through
// sock_diag(7). Unlike /proc/net/tcp, that finds one socket without listing all of them.
// The sockets of other namespaces come from /proc. It also dials for the proxies of network faults.
package sockets
