//go:build linux && (amd64 || arm64)

package netstack

// This file has hosts without power.

// PowerOff discards all that a host has not delivered yet, the ends of its connections included. Its sockets must be closed.
// Until PowerOn, it answers nothing that comes over a link with faults; see [Net.NewHost].
func (h *Host) PowerOff() {
	h.isOff = true
	for _, c := range h.net.Conns() {
		for _, s := range c.ends {
			if s.host == h && s.state != embryonic && len(s.out) > 0 {
				s.vanish(0)
			}
		}
	}
	h.net.Update()
}

// PowerOn ends a power failure, if there is one. The host answers at once what it has left unanswered: waiting for the next
// retransmission or probe of its peers would only prolong the outage.
func (h *Host) PowerOn() {
	if !h.isOff {
		return
	}
	h.isOff = false
	h.net.Update()
	for _, c := range h.net.Conns() {
		for _, s := range c.ends {
			isProbed := s.peer.hasKeepAlives() && s.peer.unanswered > 0 && !s.losesPackets()
			if s.host == h && s.vanished && isProbed {
				s.abort()
			}
		}
	}
}

// lacksPower reports whether the host at either end is off.
func (l *Link) lacksPower() bool { return l.from != nil && (l.from.isOff || l.to.isOff) }
