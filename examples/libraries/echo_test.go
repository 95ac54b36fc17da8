package libraries

import (
	"context"
	"net/http"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=http simulate
func TestEcho(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveEcho)
		checkStore(t, c, dialHTTP)
	})
}

func serveEcho(ctx context.Context) error {
	s, err := openFileStore(ctx)
	if err != nil {
		return err
	}
	e := echo.New()
	e.GET("/:key", func(c echo.Context) error {
		value, err := s.Get(ctx, c.Param("key"))
		if err != nil {
			return err
		}
		return c.String(http.StatusOK, value)
	})
	e.PUT("/:key/:value", func(c echo.Context) error { return s.Put(ctx, c.Param("key"), c.Param("value")) })
	return e.Start(dist.Self(ctx).ListenAddr("http"))
}
