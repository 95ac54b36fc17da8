package simulation

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// This file has a correct system that cannot work on a slow network.

var hasPeer atomic.Bool

// dialPeer dials the other node with a tight timeout, and doubles its pause after each error, without a limit.
func dialPeer(ctx context.Context) error {
	const timeout, interval = 8 * time.Millisecond, 100 * time.Millisecond
	self := dist.Self(ctx)
	listener := must(self.Listen("peer"))
	go periodically(ctx, 0, func(int) {
		if conn, err := listener.Accept(); err == nil {
			conn.Close()
		}
	})
	for pause := interval; ctx.Err() == nil; time.Sleep(pause) {
		conn, err := net.DialTimeout("tcp", self.Addrs("peer")[1-self.Index()], timeout)
		if err == nil {
			conn.SetDeadline(time.Now().Add(timeout))
			_, err = io.ReadAll(conn)
			conn.Close()
		}
		hasPeer.Store(err == nil)
		if pause *= 2; err == nil {
			pause = interval
		}
	}
	return nil
}

func needPeer(context.Context, int) error {
	if !hasPeer.Load() {
		return errors.New("the peer does not answer")
	}
	return nil
}

// An impatientRegister is in the first node, which serves it only while it has its peer.
type impatientRegister struct{ register }

func (r impatientRegister) Put(ctx context.Context, key, value string) error {
	if err := dist.Do(ctx, r.Node, needPeer, 0); err != nil {
		return err
	}
	return r.register.Put(ctx, key, value)
}

//dist:nodes=2 ports=peer simulate=only
func TestTightTimeouts(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), dialPeer)
		w := workload.Register(t, c, func(*dist.Node) (workload.RegisterClient, error) {
			return impatientRegister{register{c.Node(0).Try()}}, nil
		}, workload.Liveness(10*time.Second), workload.AnyNode())
		t.Faults(c, explore.Only("delay", "cut"))
		w.Check()
	})
}
