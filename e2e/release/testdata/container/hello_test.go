package container

import (
	"io"
	"net"
	"testing"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

//dist:nodes=1 program=hello
func TestHello(t *testing.T) {
	conn, err := net.Dial("tcp", dist.Require(t).Node(0).Addr("client"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if got, err := io.ReadAll(conn); string(got) != "hello from process 1" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
