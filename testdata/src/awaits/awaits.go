package awaits

import (
	"context"
	"testing"

	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
)

var h *history.History[int, int]

type future struct{}

func (future) Await(int) {}

func inTest(t *testing.T) {
	h.Await(1) // want `h.Await\(1\) does not wait`

	t.Cleanup(func() {
		h.Await(2) // want `does not wait`
	})
	h.Await(3)(t.Context())
	during := h.Await(4)
	during(t.Context())
	future{}.Await(5)
}

func inTrial(t *explore.T) {
	defer h.Await(1) // want `does not wait`
}

func inAction(n int, ctx context.Context) {
	_ = h.Await(n) // want `does not wait`
}
