//go:build !unix

package sockets

import "net/netip"

// Bound returns nil: no node runs on this system.
func Bound() []netip.AddrPort { return nil }
