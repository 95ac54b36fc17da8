package kv

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

// serve runs on each node, like the main function of a server.
func serve(ctx context.Context) error {
	self := dist.Self(ctx)
	store, err := Open(self.Dir(), self.Index(), self.Addrs("http"))
	if err != nil {
		return err
	}
	ln, err := self.Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(ln, store)
}

// A client talks to one node.
type client struct{ node *dist.Node }

func (c client) url(key string) string { return "http://" + c.node.Addr("http") + "/" + key }

func (c client) Get(ctx context.Context, key string) (string, error) {
	return Do(ctx, http.MethodGet, c.url(key), nil)
}

func (c client) Put(ctx context.Context, key, value string) error {
	_, err := Do(ctx, http.MethodPut, c.url(key), strings.NewReader(value))
	return err
}

//dist:nodes=3 ports=http
func TestKill(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, serve)
	if err := (client{c.Node(1)}).Put(ctx, "key0", "hello"); err != nil {
		t.Fatal(err)
	}

	c.Node(0).Kill() // the owner of key0
	c.Node(0).Restart(ctx)
	if got, err := (client{c.Node(2)}).Get(ctx, "key0"); got != "hello" {
		t.Errorf("after the crash: %q, %v", got, err)
	}
}
