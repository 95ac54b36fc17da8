package nemesis_test

import (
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
	ask := func() error {
		conn, err := (&net.Dialer{Timeout: time.Minute}).DialContext(t.Context(), "tcp", c.Node(0).Addr("tcp"))
		if err != nil {
			return err
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(time.Minute))
		answer, err := io.ReadAll(conn) // to its end, or the next fault may hit data that is still in flight
		if err == nil && len(answer) == 0 {
			return io.ErrUnexpectedEOF
		}
		return err
	}
	asked := make(chan error, 1)
	for i, fault := range []nemesis.Fault{nemesis.LostReplies(nemesis.Any), nemesis.CutClient(nemesis.All), nemesis.SlowClient(time.Hour, 0, nemesis.Any)} {
		nemesis.Run(t, c, nemesis.Options{
			Rounds: 1,
			During: func(context.Context) error {
				go func() { asked <- ask() }()
				dist.Eventually(t, time.Minute, func(t testing.TB) {
					if f := c.Faults()[i]; f.Hits != 1 {
						t.Errorf("%v: want one hit", f)
					}
				})
				select {
				case err := <-asked:
					asked <- err
					return fmt.Errorf("fault %d has let the request end: %v", i, err)
				case <-time.After(30 * time.Millisecond):
					return nil
				}
			},
			After: func(context.Context) error {
				<-asked
				return ask()
			},
		}, fault)
	}
}
