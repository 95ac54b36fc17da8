package orders

import (
	"testing"

	"github.com/distkit/dist/examples/internal/expect"
)

func TestGuide(t *testing.T) {
	expect.AsInGuide(t, "../../../docs/services.md", "explore: exchange", "TestOrders", "1 broken run")
}
