package shop

import "sync"

type Shop struct {
	mu   sync.Mutex
	left int
}

func (s *Shop) Left() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.left
}

func (s *Shop) Sell() {
	if s.Left() > 0 {
		s.mu.Lock()
		s.left--
		s.mu.Unlock()
	}
}
