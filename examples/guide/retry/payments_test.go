package retry

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

var server Server // the node's own

func start(ctx context.Context, _ struct{}) (struct{}, error) {
	ln, err := dist.Self(ctx).Listen("http")
	if err == nil {
		go http.Serve(ln, &server)
	}
	return struct{}{}, err
}

func count(context.Context, struct{}) (int, error) { return server.Charges(), nil }

func charges(t testing.TB, n *dist.Node) int {
	t.Helper()
	got, err := dist.Call(t.Context(), n, count, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	return got
}

//dist:nodes=1 ports=http
func TestRetryChargesTwice(t *testing.T) {
	if got := payWithLostReply(t, ""); got != 2 {
		t.Errorf("%d charges, want the bug to show", got)
	}
}

//dist:nodes=1 ports=http
func TestKeyChargesOnce(t *testing.T) {
	if got := payWithLostReply(t, "order-17"); got != 1 {
		t.Errorf("%d charges for one payment", got)
	}
}

// payWithLostReply pays once, and returns how often the server has charged.
func payWithLostReply(t *testing.T, key string) int {
	c, ctx := dist.Require(t), t.Context()
	n := c.Node(0)
	if _, err := dist.Call(ctx, n, start, struct{}{}); err != nil {
		t.Fatal(err)
	}

	c.Client().Link(n).Replies().Sever()
	paid := make(chan error, 1)
	go func() { paid <- Pay(ctx, n.Addr("http"), key) }()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if charges(t, n) == 0 {
			t.Error("the request has not arrived")
		}
	})
	c.Heal() // Pay sees its connection reset, and retries
	if err := <-paid; err != nil {
		t.Fatal(err)
	}
	return charges(t, n)
}
