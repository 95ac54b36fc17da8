package libraries

import (
	"bufio"
	"context"
	"net"
	"testing"

	"github.com/xtaci/kcp-go/v5"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//dist:nodes=1 ports=lines simulate
func TestKCP(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), serveKCP)
		checkStore(t, c, dialKCP, explore.Only("pause", "disk-slow")) // after a restart, a retransmitted request would be executed again
	})
}

// The shards of forward error correction.
const (
	dataShards   = 3
	parityShards = 1
)

func serveKCP(ctx context.Context) error {
	s, err := openFileStore(ctx)
	if err != nil {
		return err
	}
	ln, err := kcp.ListenWithOptions(dist.Self(ctx).ListenAddr("lines"), nil, dataShards, parityShards)
	if err != nil {
		return err
	}
	for {
		conn, err := ln.Accept()
		if err != nil {
			return err
		}
		go func() {
			for requests := bufio.NewScanner(conn); requests.Scan(); {
				if reply, err := answer(ctx, s, requests.Text()); err == nil {
					conn.Write(reply)
				}
			}
		}()
	}
}

func dialKCP(n *dist.Node) (store, error) {
	return &lineClient{dial: func(context.Context) (net.Conn, error) {
		return kcp.DialWithOptions(n.Addr("lines"), nil, dataShards, parityShards)
	}}, nil
}
