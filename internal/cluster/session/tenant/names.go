package tenant

import (
	"slices"
	"sync"

	"github.com/distkit/dist/internal/failure/catch"
)

// namers has the functions of dist.Cluster.NameMessages.
type namers struct {
	mu  sync.Mutex
	all []func([]byte) string
}

// AddNamer adds a function that names messages.
func (h *Tenant) AddNamer(name func(data []byte) string) {
	h.namers.mu.Lock()
	defer h.namers.mu.Unlock()
	h.namers.all = append(h.namers.all, name)
}

// Namer returns a function that tries those of AddNamer, the latest first and one at a time. It returns nil if there are none.
func (h *Tenant) Namer() func(data []byte) string {
	n := &h.namers
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.all == nil {
		return nil
	}
	return func(data []byte) (name string) {
		n.mu.Lock()
		defer n.mu.Unlock()
		for _, f := range slices.Backward(n.all) {
			// A decoder that panics does not know the bytes, which may be a handshake or a fragment.
			if catch.Call(func() { name = f(data) }, func(catch.Outcome) {}); name != "" {
				break
			}
		}
		return name
	}
}
