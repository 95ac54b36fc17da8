package explore_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
)

//dist:nodes=1 group=db ports=http,https
//dist:nodes=2 group=api ports=http
func TestServerThatIsNoNodeIsNotChecked(t *testing.T) {
	testenv.NeedExtended(t)
	//dist:ignore outsideserver the sweep has to notice it
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("1")) }))
	defer stub.Close()
	s := newShop(t, dist.Require(t), "idempotent")
	s.sweep(explore.Only("eof"), explore.Except("/metrics")).want()
	s.sweep(explore.Only("eof", "deadlock")).want(`^not checked: .*\[hit:deadlock\]`)

	order := s.request
	s.request = func(ctx context.Context, n *dist.Node, id string) error {
		if _, err := postFor(ctx, "http://"+n.Addr("http")+"/idempotent/"+id, stub.URL); err != nil {
			return err
		}
		return order(ctx, n, id)
	}
	addr := stub.Listener.Addr().String()
	s.sweep(explore.Only("eof")).want(`^not checked: .*also dials ` + addr + `, which is not a node.*\[server\]`)
	s.sweep(explore.Only("eof"), explore.Except(addr)).want()
}
