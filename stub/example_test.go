package stub_test

import (
	"net/http"
	"sync/atomic"

	"github.com/distkit/dist/stub"
)

// Stand in for a payment provider. The handler runs in the test, so its count survives a kill of the node.
//
// This is the body of a test with:
//
//	//dist:nodes=1 group=pay ports=http
func ExampleServe() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	var charges atomic.Int64
	pay := c.Group("pay")
	stub.Serve(t, pay, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		charges.Add(1)
	}))

	// A service on another node finds this address with dist.Self(ctx).Group("pay").URL().
	resp, err := http.Post(pay.URL()+"/charges", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()

	pay.Node(0).Kill()
	if n := charges.Load(); n != 1 {
		t.Errorf("%d charges, want 1", n)
	}
}
