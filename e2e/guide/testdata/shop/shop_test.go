package shop

import (
	"sync"
	"testing"
)

func TestTickets(t *testing.T) {
	s := &Shop{left: 1}
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(s.Sell)
	}
	wg.Wait()
	if s.Left() < 0 {
		t.Error("a ticket was sold twice")
	}
}
