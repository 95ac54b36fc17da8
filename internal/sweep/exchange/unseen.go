package exchange

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// This file sorts what the service uses out of the sweep's sight.

// incidentalPorts are those of servers that a correct process dials without keeping data there: DNS, also with TLS, and the
// collectors of OpenTelemetry, Datadog, Zipkin and Jaeger.
var incidentalPorts = []uint16{53, 853, 4317, 4318, 8126, 9411, 14250, 14268}

// isIncidental reports whether an address is that of such a server, or of a cloud's metadata service.
func isIncidental(address string) bool {
	addr, err := netip.ParseAddrPort(address)
	return err == nil && (slices.Contains(incidentalPorts, addr.Port()) || addr.Addr().IsLinkLocalUnicast())
}

// findUnseen asks the subject, after the recordings and at the end of the sweep. A server that nodes first dial after the recordings,
// as for a restart or a timer, has no exchange of the request.
func (s *sweep) findUnseen() (err error) {
	isFirst := s.unseen.Servers == nil
	if s.unseen, err = s.Unseen(); isFirst || s.unseen.OfRequests {
		s.bypassed = slices.DeleteFunc(s.unseenServers(), isIncidental)
	}
	return err
}

// unseenServers returns the addresses that the test has not left out, sorted.
func (s *sweep) unseenServers() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.unseen.Servers)), func(address string) bool {
		return slices.ContainsFunc(s.Except, func(text string) bool { return strings.Contains(address, text) })
	})
}

// describe returns a clause for each of some unseen servers.
func (s *sweep) describe(addresses []string) (clauses []string) {
	for _, address := range addresses {
		clauses = append(clauses, s.unseen.Servers[address])
	}
	return clauses
}

// unseenNotes describes what is out of sight, and does not keep the sweep from passing.
func (s *sweep) unseenNotes() []string {
	others := slices.DeleteFunc(s.unseenServers(), func(address string) bool { return slices.Contains(s.bypassed, address) })
	return append(s.describe(others), s.unseen.Others...)
}

// howToSee ends an error about a request that has no exchanges.
func (s *sweep) howToSee() string {
	return strings.Join(slices.Concat([]string{s.unseen.Advice}, s.describe(s.unseenServers()), s.unseen.Others), "\nnote:   ")
}
