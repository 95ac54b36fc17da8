package copies

import (
	"fmt"
	"net/netip"
	"slices"
)

// This file decides whether traffic without via is that of the service. The test's own code runs in the same process, and rightly
// uses no proxy.

// bypasses returns the fields Servers and Others of an exchange.Unseen.
func (s *Set[C]) bypasses() (servers map[string]string, others []string) {
	bypassed := s.watch.bypassed()
	s.mu.Lock()
	defer s.mu.Unlock()
	servers = make(map[string]string)
	for _, server := range bypassed {
		text := fmt.Sprintf("during each request, the test's process also talks to %v without via", server)
		addr, err := netip.ParseAddrPort(server)
		if isTCP := err == nil; isTCP && !s.parallel && !s.fronts[addr.Port()] {
			servers[server] = text
		} else {
			others = append(others, text)
		}
	}
	return servers, others
}

// noteFronts notes the ports on which this process listens, apart from some earlier ones. If a copy has opened such a port, a request
// function calls the copy itself there.
func (s *Set[C]) noteFronts(earlier []uint16) {
	ports := listeningPorts()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, port := range ports {
		s.fronts[port] = s.fronts[port] || !slices.Contains(earlier, port)
	}
}
