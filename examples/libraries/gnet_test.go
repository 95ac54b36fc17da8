package libraries

import (
	"bytes"
	"context"
	"net"
	"testing"

	"github.com/panjf2000/gnet/v2"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=lines simulate
func TestGnetLevelTriggered(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveGnetLevelTriggered)
		checkStore(t, c, dialTCP)
	})
}

//dist:nodes=1 ports=lines simulate
func TestGnetEdgeTriggered(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveGnetEdgeTriggered)
		checkStore(t, c, dialTCP)
	})
}

func serveGnetLevelTriggered(ctx context.Context) error { return serveGnet(ctx, false) }
func serveGnetEdgeTriggered(ctx context.Context) error  { return serveGnet(ctx, true) }

func serveGnet(ctx context.Context, edgeTriggered bool) error {
	s, err := openFileStore(ctx)
	if err != nil {
		return err
	}
	return gnet.Run(&gnetServer{store: s}, "tcp://"+dist.Self(ctx).ListenAddr("lines"),
		gnet.WithMulticore(true), gnet.WithReuseAddr(true), gnet.WithEdgeTriggeredIO(edgeTriggered))
}

type gnetServer struct {
	gnet.BuiltinEventEngine
	store store
}

func (s *gnetServer) OnTraffic(c gnet.Conn) gnet.Action {
	input, _ := c.Peek(-1)
	if !bytes.HasSuffix(input, []byte("\n")) {
		return gnet.None
	}
	request := string(input)
	c.Discard(len(input))
	go func() { // so the reply has to wake the event loop
		if reply, err := answer(context.Background(), s.store, request); err == nil {
			c.AsyncWrite(reply, nil)
		} else {
			c.Close()
		}
	}()
	return gnet.None
}

func dialTCP(n *dist.Node) (store, error) {
	return &lineClient{dial: func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", n.Addr("lines"))
	}}, nil
}
