package events

import (
	"net/netip"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// Addresses has the names of the addresses that nodes have: "node-2:raft" for "127.3.4.5:7000", and "node-2" for "127.0.4.0".
type Addresses map[string]string

// Learn notes the addresses in an event, if that is a start.
func (a Addresses) Learn(e *Event) {
	if e.Kind != Start {
		return
	}
	for _, s := range e.Addrs {
		if port, addr, ok := strings.Cut(s, "="); ok {
			a[addr] = strings.TrimSuffix(e.Node+":"+port, ":")
		}
	}
}

// address matches what may be an address of IPv4 or IPv6, with or without a port.
var address = lazy.Regexp(`\b\d+(?:\.\d+){3}(?::\d+)?\b|\[[\da-f:]+\]:\d+|\b[\da-f]+:[\da-f]+::[\da-f]+\b`)

// Replace puts names in the place of the addresses in a text.
func (a Addresses) Replace(text string) string {
	mayHaveAddress := strings.Count(text, ".") >= 3 || strings.Contains(text, "::") // the expression is slow, and logs are long
	if len(a) == 0 || !mayHaveAddress {
		return text
	}
	return address().ReplaceAllStringFunc(text, func(found string) string {
		if name, ok := a[found]; ok {
			return name
		}
		if addr, err := netip.ParseAddrPort(found); err == nil && a[addr.Addr().String()] != "" {
			return a[addr.Addr().String()] + found[strings.LastIndexByte(found, ':'):]
		}
		return found
	})
}
