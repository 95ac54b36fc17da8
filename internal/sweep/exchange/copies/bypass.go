package copies

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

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

// runsAlone reports whether neither t nor any of its parents has called Parallel. Package testing does not tell, so it reads the
// fields. It returns false if it cannot find them.
func runsAlone(t testing.TB) bool {
	v := reflect.ValueOf(t)
	for v.IsValid() && v.Type() != reflect.TypeFor[testing.T]() {
		switch v.Kind() {
		case reflect.Pointer, reflect.Interface:
			v = v.Elem()
		case reflect.Struct: // a wrapper
			v = v.FieldByNameFunc(func(name string) bool { return name == "T" || name == "TB" })
		default:
			return false
		}
	}
	for v.IsValid() {
		isParallel, parent := v.FieldByName("isParallel"), v.FieldByName("parent")
		if isParallel.Kind() != reflect.Bool || parent.Kind() != reflect.Pointer || isParallel.Bool() {
			return false
		}
		if parent.IsNil() {
			return true
		}
		v = parent.Elem()
	}
	return false
}
