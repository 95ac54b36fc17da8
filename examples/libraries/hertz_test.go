package libraries

import (
	"context"
	"net/http"
	"testing"

	"github.com/cloudwego/hertz/pkg/app"
	"github.com/cloudwego/hertz/pkg/app/server"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=http simulate
func TestHertz(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveHertz)
		checkStore(t, c, dialHTTP)
	})
}

// serveHertz uses the default transport, cloudwego/netpoll, which has its own epoll.
func serveHertz(ctx context.Context) error {
	s, err := openFileStore(ctx)
	if err != nil {
		return err
	}
	h := server.New(server.WithHostPorts(dist.Self(ctx).ListenAddr("http")))
	h.GET("/:key", func(ctx context.Context, c *app.RequestContext) {
		value, err := s.Get(ctx, c.Param("key"))
		if err != nil {
			c.AbortWithMsg(err.Error(), http.StatusInternalServerError)
			return
		}
		c.SetBodyString(value)
	})
	h.PUT("/:key/:value", func(ctx context.Context, c *app.RequestContext) {
		if err := s.Put(ctx, c.Param("key"), c.Param("value")); err != nil {
			c.AbortWithMsg(err.Error(), http.StatusInternalServerError)
			return
		}
		c.JSON(http.StatusOK, struct{ Key string }{c.Param("key")}) // bytedance/sonic generates machine code for this
	})
	return h.Run()
}
