//go:build linux && (amd64 || arm64)

package netstack

// This file remembers where the writes in a stream end, for trials whose short reads must not split a small one.

// An unreadWrite is what is left of a write.
type unreadWrite struct {
	left    int // bytes
	isWhole bool
}

// noteWrite follows a write of the peer.
func (s *Socket) noteWrite(size int) {
	if limit := s.host.net.WholeWrites; limit > 0 {
		s.unread = append(s.unread, unreadWrite{size, size <= limit && s.host == s.peer.host})
	}
}

// noteRead follows a read.
func (s *Socket) noteRead(size int) {
	for len(s.unread) > 0 && size >= s.unread[0].left {
		size -= s.unread[0].left
		s.unread = s.unread[1:]
	}
	if len(s.unread) > 0 {
		s.unread[0].left -= size
	}
}

// EndOfWholeWrite returns the least number of unread bytes, from n on, at which a read splits no write that Net.WholeWrites keeps whole.
func (s *Socket) EndOfWholeWrite(n int) int {
	end := 0
	for _, w := range s.unread {
		if end += w.left; end >= n {
			if w.isWhole {
				return end
			}
			break
		}
	}
	return n
}
