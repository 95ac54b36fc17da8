//go:build linux && (amd64 || arm64)

package netstack

import "slices"

// This file lets the test see each segment of a connection before it is delivered, and keep it waiting.

// Gated returns the data of the first segment that waits for Admit, or nil.
func (s *Socket) Gated() []byte {
	if i := s.firstGated(); i >= 0 {
		return s.out[i].data
	}
	return nil
}

// Admit lets the segment of Gated go on, unless the connection has discarded it meanwhile.
func (s *Socket) Admit() {
	if i := s.firstGated(); i >= 0 {
		s.out[i].isGated = false
		s.schedule()
	}
}

func (s *Socket) firstGated() int {
	return slices.IndexFunc(s.out, func(seg segment) bool { return seg.isGated })
}

// Conn returns the connection of a stream.
func (s *Socket) Conn() *Conn { return s.conn }

// IsServer reports whether a stream is the end that was accepted.
func (s *Socket) IsServer() bool { return s == s.conn.ends[1] }
