// Package stub puts an http.Handler of the test behind a node, so that calls to it can be broken like those to any other node.
// It is a package of its own because it imports net/http, which package dist keeps out of test binaries.
package stub

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/distkit/dist"
)

// Serve makes the nodes of a group answer with h on their port "http", until the test ends. It replaces httptest.NewServer:
//
//	//dist:nodes=1 group=pay ports=http
//	…
//	stub.Serve(t, c.Group("pay"), provider)
//
// Clients connect to the group's URL, by HTTP/1 or by HTTP/2 without TLS. h runs in the test's process, so it may share
// variables with the test, and keeps them when its node is killed. Serve fails the test if the nodes cannot reach that process,
// as in pods and network namespaces.
func Serve(t testing.TB, group *dist.Cluster, h http.Handler) {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(func() {
		server.Config.Close() // the nodes outlive the server, and may be waiting in a long poll
		server.Close()
	})
	if err := dist.Serve(t.Context(), group.Try(), relay, server.Listener.Addr().String()); err != nil {
		t.Fatalf("stub.Serve: %v", err)
	}
}

func init() { dist.RegisterFuncArg(relay) }

// relay runs on a node, and passes its connections on to the test's server.
func relay(ctx context.Context, server string) error {
	probe, err := net.Dial("tcp", server)
	if err != nil {
		return fmt.Errorf("reach the test's process: %w: run the handler on the node instead, with Cluster.Serve", err)
	}
	probe.Close()
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { ln.Close() })
	for {
		client, err := ln.Accept()
		if err != nil {
			return err
		}
		go forward(client, server)
	}
}

func forward(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil { // the test is over
		return
	}
	defer server.Close()
	go func() {
		io.Copy(server, client)
		server.(*net.TCPConn).CloseWrite()
	}()
	io.Copy(client, server)
}
