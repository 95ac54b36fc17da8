package history

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/check"
)

// Read records a single read, like [Client.Read], and returns the results of op. It may be called
// from any goroutine, even after [History.Stop]. The caller sees the error, so the rules for
// crashes in [History.Clients] do not apply.
func (h *History[In, Out]) Read(in In, op func() (Out, error)) (Out, error) {
	return h.single(in, op, false)
}

// Write is like [History.Read], but records a write; see [Client.Write].
func (h *History[In, Out]) Write(in In, op func() (Out, error)) (Out, error) {
	return h.single(in, op, true)
}

func (h *History[In, Out]) single(in In, op func() (Out, error), write bool) (Out, error) {
	h.begun.Do(h.offer)
	o := Operation[In, Out]{Client: -1, In: in, Write: write}
	h.mu.Lock()
	if h.singles == nil {
		h.singles = make(map[int]*Operation[In, Out])
	}
	for h.singles[o.Client] != nil {
		o.Client--
	}
	h.total.of(write).begin()
	o.Call, h.singles[o.Client] = time.Since(h.began), &o
	h.mu.Unlock()

	out, err := op()
	returned := time.Since(h.began)
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.singles, o.Client)
	o.Return = returned
	h.end(o, out, err, false)
	return out, err
}

// withPending is like snapshot, but includes single writes that have not returned, because a read
// may have seen them.
func (h *History[In, Out]) withPending() check.History[In, Out] {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.all
	all.Ops = slices.Clip(all.Ops)
	for _, o := range h.singles {
		if o.Write {
			all.Ops = append(all.Ops, check.Op[In, Out](*o))
		}
	}
	return all
}
