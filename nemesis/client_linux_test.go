package nemesis_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
)

// Client faults work on a single node, in a test that uses nothing else that needs links.
//
//dist:nodes=1 ports=tcp
func TestClientFaults(t *testing.T) {
	c := dist.Require(t)
	if _, err := dist.Call(t.Context(), c.Node(0), answer, struct{}{}); err != nil {
		t.Fatal(err)
	}
	var conns []net.Conn
	ask := func(patience time.Duration) error {
		conn, err := net.Dial("tcp", c.Node(0).Addr("tcp"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
		conn.SetDeadline(time.Now().Add(patience))
		_, err = bufio.NewReader(conn).ReadString('\n')
		return err
	}
	for i, fault := range []nemesis.Fault{nemesis.LostReplies(nemesis.Any), nemesis.CutClient(nemesis.All), nemesis.SlowClient(time.Hour, 0, nemesis.Any)} {
		nemesis.Run(t, c, nemesis.Options{
			Rounds: 1,
			During: func(context.Context) error {
				if ask(30*time.Millisecond) == nil {
					return fmt.Errorf("fault %d has let an answer through", i)
				}
				dist.Eventually(t, time.Minute, func(t testing.TB) {
					if f := c.Faults()[i]; f.Hits != 1 {
						t.Errorf("%v: want one hit", f)
					}
				})
				return nil
			},
			After: func(context.Context) error {
				err := ask(time.Minute)
				for _, conn := range conns { // otherwise the next fault may hit data that is still in flight
					conn.SetDeadline(time.Now().Add(time.Minute))
					io.Copy(io.Discard, conn)
				}
				return err
			},
		}, fault)
	}
}
