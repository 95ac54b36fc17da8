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
func TestServerThatIsNoNodeIsAGap(t *testing.T) {
	testenv.NeedExtended(t)
	t.Setenv("DIST_STRICT", "1")
	//dist:ignore outsideserver the sweep has to notice it
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("1")) }))
	defer stub.Close()
	s := newShop(t, dist.Require(t), "idempotent")
	s.sweep(explore.Only("eof")).want()

	useless := []explore.Option{explore.Only("eof", "deadlock"), explore.Except("/metrics")}
	s.sweep(useless...).want()
	s.wantLog("[option:Only(deadlock)]")
	s.wantLog("[option:Except(/metrics)]")
	t.Setenv("DIST_STRICT", "all")
	s.sweep(useless...).want("allows no gaps")
	t.Setenv("DIST_STRICT", "1")

	order := s.request
	s.request = func(ctx context.Context, n *dist.Node, id string) error {
		if _, err := postFor(ctx, "http://"+n.Addr("http")+"/idempotent/"+id, stub.URL); err != nil {
			return err
		}
		return order(ctx, n, id)
	}
	s.sweep(explore.Only("eof")).want("allows no gaps")
	s.wantLog("also dials [" + stub.Listener.Addr().String() + "], which is not a node")
}
