package ownserver

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/copies/address"
	"github.com/distkit/dist/internal/sweep/exchange/copies/relay"
)

// This test takes via apart, so that a remote name can lead to the test's own server. That server offers TLS.
func TestRemoteHostKeepsItsNameOrIsRefused(t *testing.T) {
	postgres.need(t)
	for settings, isRefused := range map[string]bool{"": true, "sslsni=0": false, "sslmode=allow": false, "sslmode=require sslsni=0": false} {
		var refusal error
		r := relay.New(relay.Hooks{
			Open: func(address.Server, fault.Conn) fault.Filter {
				return func(fault.Direction, []byte) bool { return true }
			},
			Fail: func(err error) { refusal = err },
		})
		redirected, err := address.Redirect(postgres.expand(postgresKeywords+" host=db.invalid "+settings), func(s address.Server) (string, error) {
			s.Address = postgres.expand("127.0.0.1:$port")
			return r.Proxy(s)
		})
		if err == nil {
			var c client
			if c, err = openPool(t.Context(), postgres, redirected); err == nil {
				err = c.ping(t.Context())
				c.Close()
			}
		}
		r.Close() // which waits for the hook
		if got := refusal != nil && strings.Contains(refusal.Error(), "sslsni=0"); got != isRefused || !isRefused && err != nil {
			t.Errorf("with %q: the client has %v, and the sweep %v; want a refusal: %v", settings, err, refusal, isRefused)
		}
	}
}
