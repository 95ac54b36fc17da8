package relay

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sys/sockets"
)

// arrivals counts the packets that reach the inner end's network namespace from other containers. All traffic for a node comes
// through its relay, so these packets have bypassed the links.
type arrivals struct {
	mu     sync.Mutex
	taps   []tap
	counts map[sockets.Entry]int
}

// maxArrivals bounds the distinct pairs of sender and port. Further ones are counted as port 0.
const maxArrivals = 1024

// watch counts arrivals from now on, and reports to the outer end each arrival at an alias that has no route.
func (e *End) watch() {
	e.arrivals.taps, e.arrivals.counts = openTaps(e.config.Own), make(map[sockets.Entry]int)
	for _, t := range e.arrivals.taps {
		go func() {
			for {
				t.wait()
				e.count()
				time.Sleep(10 * time.Millisecond) // a flood of datagrams must not cost a processor
			}
		}()
	}
}

// count returns all arrivals up to now.
func (e *End) count() (all []sockets.Entry) {
	a := &e.arrivals
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range a.taps {
		t.drain(func(s sockets.Entry) {
			if a.counts[s] == 0 && len(a.counts) >= maxArrivals {
				s.Local = netip.AddrPortFrom(s.Local.Addr(), 0)
			}
			routed := slices.ContainsFunc(e.here, func(r Route) bool { return r.Listen == s.Local })
			if a.counts[s]++; a.counts[s] == 1 && !routed && slices.Contains(e.config.Aliases, s.Local.Addr()) {
				if stream, err := e.open(opening{Kind: kindRefused, Client: s.Remote, Dialed: s.Local}); err == nil {
					stream.Close()
				}
			}
		})
	}
	for s, count := range a.counts {
		s.Count = count
		all = append(all, s)
	}
	return all
}
