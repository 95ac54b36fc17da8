package runner

import (
	"bytes"
	"errors"
	"net"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An abandonedNode has killed itself, as a node does whose control channel has ended.
type abandonedNode struct {
	engine.Node
	conn *wire.Conn
}

func (n abandonedNode) Conn() *wire.Conn      { return n.conn }
func (n abandonedNode) Done() <-chan struct{} { return n.conn.Done() }
func (abandonedNode) Exit() diagnostics.Exit  { return diagnostics.Exit{Code: -1, Signal: "killed"} }
func (abandonedNode) LogFile() string         { return "" }
func (abandonedNode) LogFrom() int64          { return 0 }

// The hello of a node comes through shared memory, so it can overtake what an init function has written to the socket.
func TestStrayDataAfterHelloIsBlamed(t *testing.T) {
	ours, theirs := net.Pipe()
	defer theirs.Close()
	node := abandonedNode{conn: wire.New(ours, nil)}
	go theirs.Write(bytes.Repeat([]byte{0xff}, 64))
	node.conn.Serve()

	identity := func() nodeproto.Identity { return nodeproto.Identity{} }
	r := NewBinary(Node{Request: &lease.Request{Local: lease.Local{Binary: &lease.Binary{}}}, Host: &placement.Host{}}, nil, identity, nil, Channel{})
	err := r.assign(t.Context(), node, 0)
	failed, ok := errors.AsType[*engine.Error](err)
	if !ok {
		t.Fatalf("assign returned %v, want an *engine.Error", err)
	}
	if got := diagnostics.Diagnose(failed.Failure).Code; got != diagnostics.NodeChannel {
		t.Errorf("the code is %s, want %s", got, diagnostics.NodeChannel)
	}
}
