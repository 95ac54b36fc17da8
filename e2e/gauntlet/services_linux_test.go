package gauntlet

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/failure/excuse"
)

// This file has the cells of the Moment "outage": a service that ends, in one Way, whenever it loses its database.

const killDatabase = `{"kind": "kill", "nodes": ["db-1"], "for": "200ms"}`

func echo(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("echo")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		conn, err := l.Accept()
		if err != nil {
			return nil
		}
		go io.Copy(conn, conn)
	}
}

func roundTrip(conn net.Conn) error {
	conn.SetDeadline(time.Now().Add(time.Minute))
	conn.Write([]byte{1})
	_, err := conn.Read(make([]byte, 1))
	return err
}

func service(ctx context.Context, c cell) error {
	db, err := net.Dial("tcp", dist.Self(ctx).Group("db").Addrs("echo")[0])
	if err != nil || roundTrip(db) != nil || c.Condition == "never starts" && !c.first("start") {
		return c.end()
	}
	context.AfterFunc(ctx, func() { db.Close() })
	go echo(ctx)
	io.Copy(io.Discard, db)
	if ctx.Err() != nil {
		return nil
	}
	return c.end()
}

// TestServiceSubject is TestSubject for these cells.
//
//dist:nodes=1 group=db ports=echo
//dist:nodes=1 group=api ports=echo
func TestServiceSubject(t *testing.T) { explore.Run(t, givenCell(t).serviceTrial) }

func (c cell) serviceTrial(t *explore.T) {
	cluster := dist.Require(t)
	db, api := cluster.Group("db"), cluster.Group("api")
	db.Serve(t.Context(), echo)
	dist.Serve(t.Context(), api, service, c)
	dial := func() net.Conn {
		conn, err := net.Dial("tcp", api.Node(0).Addr("echo"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	switch c.Condition {
	case "db", "api":
		t.Faults(cluster.Group(c.Condition))
	case "lost replies":
		loseReplies(t, api, dial(), dial())
	default:
		t.Faults(cluster)
	}
	if err := roundTrip(dial()); err != nil {
		t.Errorf("the service is not back: %v", err)
	}
	api.Node(0).Kill() // all nodes stop at once, so it might lose its database first, and panic
}

// loseReplies requires the faults to break the connection of a client, and not the one of the test's functions.
func loseReplies(t *explore.T, api *dist.Cluster, client, own net.Conn) {
	var broken atomic.Bool
	go func() {
		for roundTrip(client) == nil {
		}
		broken.Store(true)
	}()
	ask := func(context.Context, *dist.Node) error {
		if err := roundTrip(own); err != nil {
			t.Errorf("a function of the test has lost its reply: %v", err)
		}
		return nil
	}
	t.Faults(api, explore.Action("ask", ask), explore.Role("client", func(ctx context.Context) (*dist.Node, error) { return api.Node(0), ask(ctx, nil) }))
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if !broken.Load() {
			t.Error("the client has lost no reply")
		}
	})
}

func TestServices(t *testing.T) {
	needExtended(t)
	t.Parallel()
	const (
		killBoth = killDatabase + `, {"then": true, "kind": "kill", "nodes": ["api-1"]}`
		reset    = `{"kind": "reset", "nodes": ["all"], "peers": ["the dependencies"]}`
		replies  = `{"kind": "sever", "nodes": ["all"], "peers": ["the client"], "for": "500ms"}, {"then": true, "after": "20ms", "kind": "action", "action": "ask", "nodes": ["client"]}`
	)
	excused := excuse.Deprived.Outcome
	for name, test := range map[string]struct{ way, condition, plan, want string }{
		"a failed start": {"error", "", killBoth, excused},
		"a deliberate panic, outside the targets": {"panic", "db", killDatabase, excused},
		"the links of a group":                    {"fatal", "api", reset, excused},
		"a service that stays away":               {"fatal", "never starts", killDatabase, fails},
		"an exit without an outage":               {"fatal", "never starts", `{"kind": "kill", "nodes": ["api-1"]}`, fails},
		"lost replies":                            {"fatal", "lost replies", replies, clean},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := cell{Moment: "outage", Way: test.way, Condition: test.condition, Plan: test.plan}
			out, passed := c.run(t)
			if passed == (test.want == fails) || !strings.Contains(out, test.want) {
				t.Errorf("passed: %t, want %q\n%s", passed, test.want, out)
			}
		})
	}
}
