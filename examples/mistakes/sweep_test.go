package mistakes

import (
	"context"
	"flag"
	"net/http"
	"os/exec"
	"regexp"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 program=pg timeout=1m
//dist:nodes=1 program=redis
//dist:nodes=1 group=pay ports=http
//dist:nodes=2 group=api ports=http
func TestMistakes(t *testing.T) {
	needServers(t)
	sweepAll(t, dist.Require(t), "buggy")
}

//dist:nodes=1 program=pg timeout=1m
//dist:nodes=1 program=redis
//dist:nodes=1 group=pay ports=http
//dist:nodes=2 group=api ports=http
func TestFixes(t *testing.T) {
	needServers(t)
	sweepAll(t, dist.Require(t), "fixed")
}

var sweeps = flag.Bool("sweep", false, "sweep the mistakes and their fixes")

// foundAt has the beginning of the exchange that each mistake's failure names.
var foundAt = map[string]string{
	"blind-retry":         "INSERT INTO credits",
	"check-then-insert":   "INSERT INTO credits",
	"lost-commit-error":   "commit",
	"outside-transaction": "INSERT INTO credits",
	"unchecked-rows":      "SELECT cents",
	"error-as-absence":    "SELECT plan",
	"marked-too-early":    "set seen:",
	"incr-then-expire":    "incr attempts:",
	"stale-cache":         "UPDATE users",
	"unfenced-lock":       "INSERT INTO credits",
	"key-rolled-back":     "UPDATE orders",
	"unknown-as-declined": "POST /charges/",
	"stuck-in-progress":   "INSERT INTO orders",
	"outbox":              "DELETE FROM outbox",
}

func needServers(t *testing.T) {
	t.Helper()
	if !*sweeps {
		t.Skip("takes a minute: pass -args -sweep")
	}
	for _, command := range []string{"initdb", "redis-server"} {
		if _, err := exec.LookPath(command); err != nil {
			t.Skipf("%s is not in PATH: apt install postgresql redis-server", command)
		}
	}
}

// sweepAll starts the service, and sweeps one variant of each mistake.
func sweepAll(t *testing.T, c *dist.Cluster, variant string) {
	ctx, api, pay := t.Context(), c.Group("api"), c.Group("pay")
	s, err := connect(ctx, c.Group("pg").Addrs("sql")[0], c.Group("redis").Addrs("redis")[0], pay.Addrs("http")[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.close)
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	if err := s.exec(ctx, schema); err != nil {
		t.Fatal(err)
	}
	pay.Serve(ctx, servePay)
	api.Serve(ctx, serveAPI)

	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			route := "/" + variant + "/" + m.name
			dist.Do(ctx, api, setRoute, route)
			defer dist.Do(ctx, api, setRoute, "")
			prefix := m.name + "-" // the mistakes share tables
			request := func(ctx context.Context, n *dist.Node, id string) error {
				id = prefix + id
				if m.seed != nil {
					if err := m.seed(ctx, s, id); err != nil {
						return err
					}
				}
				_, err := send(ctx, http.MethodPost, "http://"+n.Addr("http")+route+"/"+id, "")
				if err != nil || m.await == nil {
					return err
				}
				return m.await(ctx, s, id)
			}
			check := func(ctx context.Context, id string, calls []error) error {
				return m.check(ctx, s, prefix+id, calls)
			}
			var opts []explore.Option
			if m.lease > 0 {
				opts = append(opts, explore.Lease(m.lease))
			}
			sweep := func(t testing.TB) { explore.Exchanges(t, api, request, check, opts...) }
			if variant == "fixed" {
				sweep(t)
			} else {
				expect.Failure(t, `\A.*\(`+regexp.QuoteMeta(foundAt[m.name]), sweep)
			}
		})
	}
}
