package counter

import (
	"crypto/rand"
	"testing"

	"go.uber.org/goleak"
)

func TestAdd(t *testing.T) {
	defer goleak.VerifyNone(t, sharedServer)
	r := &AddRequest{Name: rand.Text(), Delta: 2}
	for _, want := range []int64{2, 4} {
		if got, err := add(t.Context(), addr, r); err != nil || got.GetValue() != want {
			t.Fatalf("got %v, %v; want %d", got, err, want)
		}
	}
}
