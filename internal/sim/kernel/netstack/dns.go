//go:build linux && (amd64 || arm64)

package netstack

import (
	"encoding/binary"
	"net/netip"
	"strings"
)

// This file has the name server of the simulation; see RFC 1035, section 4.1. It cannot use package dnsmessage, whose variables
// the processes do not share.

// NameServer answers queries over UDP at once, whatever the faults. It knows only the names of the hosts, including those that are
// newer than a resolver's copy of /etc/hosts.
var NameServer = netip.MustParseAddrPort("127.0.0.53:53")

const (
	dnsHeaderSize = 12
	dnsMaxLabel   = 63
	dnsTypeA      = 1
	dnsTypeAAAA   = 28
	dnsClassINET  = 1
	dnsReplyFlags = 0x8580                 // an authoritative response, with recursion desired and available
	dnsNameError  = 3                      // NXDOMAIN
	dnsFirstName  = 0xc000 | dnsHeaderSize // a pointer to the name in the question
)

// A question is the first of a query.
type question struct {
	name    string
	kind    uint16
	encoded []byte
}

func parseQuestion(query []byte) (question, bool) {
	const trailer = 5 // the empty label, the type and the class
	var labels []string
	for i := dnsHeaderSize; i+trailer <= len(query); {
		size := int(query[i])
		next := i + 1 + size
		if size == 0 {
			return question{strings.Join(labels, "."), binary.BigEndian.Uint16(query[next:]), query[dnsHeaderSize : i+trailer]}, true
		}
		if size > dnsMaxLabel || next > len(query) {
			break
		}
		labels = append(labels, string(query[i+1:next]))
		i = next
	}
	return question{}, false
}

// answer returns the reply to a query of the host, or nil if that is malformed.
func (h *Host) answer(query []byte) []byte {
	q, ok := parseQuestion(query)
	if !ok {
		return nil
	}
	var address []byte
	flags := uint16(dnsReplyFlags)
	switch v4, v6, isKnown := h.net.Lookup(q.name); {
	case !isKnown:
		if h.net.mayExist(q.name) {
			h.net.Denied(h, "the name "+q.name)
		}
		flags |= dnsNameError
	case q.kind == dnsTypeA:
		address = v4.AsSlice()
	case q.kind == dnsTypeAAAA:
		address = v6.AsSlice()
	}
	id := binary.BigEndian.Uint16(query)
	answers := uint16(min(len(address), 1))
	reply := append(appendWords(nil, id, flags, 1, answers, 0, 0), q.encoded...)
	if answers > 0 {
		reply = appendWords(reply, dnsFirstName, q.kind, dnsClassINET, 0, 0, uint16(len(address))) // the zeros are its TTL
	}
	return append(reply, address...)
}

// mayExist reports whether a real name server might know a name that is not a host's. None has the reserved domain "invalid", nor
// records for the services of a node or of localhost, such as _grpc_config.node-2.
func (n *Net) mayExist(name string) bool {
	name = strings.ToLower(name)
	for strings.HasPrefix(name, "_") {
		_, name, _ = strings.Cut(name, ".")
	}
	_, _, isHost := n.Lookup(name)
	return !isHost && name != "localhost" && !strings.HasSuffix("."+name, ".invalid")
}

func appendWords(b []byte, words ...uint16) []byte {
	for _, word := range words {
		b = binary.BigEndian.AppendUint16(b, word)
	}
	return b
}
