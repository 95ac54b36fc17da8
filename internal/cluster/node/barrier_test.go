package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/cluster/wire/errkey"
)

func TestBarrierCauseCrossesTheWire(t *testing.T) {
	missed := func(missing string, arrived ...string) error {
		return &nodeproto.BarrierError{Name: "b", Arrived: arrived, Missing: []nodeproto.Missing{{Node: missing}}}
	}
	errs := map[string]error{
		"first":        missed("node-3", "node-1"),
		"later":        fmt.Errorf("load: %w", missed("node-3", "node-1", "node-2")),
		"another node": missed("node-4", "node-1"),
		"joined":       errors.Join(missed("node-3", "node-1"), io.EOF),
		"no barrier":   io.EOF,
		"nil pointer":  (*os.PathError)(nil),
	}
	a, b := net.Pipe()
	client := wire.New(a, nil)
	server := wire.New(b, func(_ context.Context, name string, _ []byte) ([]byte, error) { return nil, withCause(errs[name]) })
	for _, c := range []*wire.Conn{client, server} {
		go c.Serve()
		defer c.Close()
	}
	_, first := client.Call(t.Context(), "first", nil)
	for name, sent := range errs {
		_, err := client.Call(t.Context(), name, nil)
		if fmt.Sprint(err) != fmt.Sprint(sent) {
			t.Errorf("%s: got %q, want %q", name, err, sent)
		}
		if got, want := errkey.Of(err) == errkey.Of(first), name == "first" || name == "later"; got != want {
			t.Errorf("%s: same cause = %v, want %v", name, got, want)
		}
	}
}
