package copies

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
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
		// A request function may wait for its job with a client of the test, at a server that the copies reach through via.
		isKnown := slices.ContainsFunc(s.servers, func(known address.Server) bool { return hasPort(known, addr.Port()) })
		if isTCP := err == nil; isTCP && !s.parallel && !isKnown && !s.fronts[addr.Port()] {
			servers[server] = text
		} else {
			others = append(others, text)
		}
	}
	return servers, others
}

// hasPort stands in for a comparison of addresses, since via may have got the name of a host.
func hasPort(server address.Server, port uint16) bool {
	return strings.HasSuffix(server.Address, fmt.Sprint(":", port))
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
