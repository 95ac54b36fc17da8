package counter

import (
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/selfsigned"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// TestExplore checks that no increment over TLS is lost or repeated, while the server crashes and connections break. gRPC retries
// some calls by itself, which is safe only if the server has not seen them.
//
//dist:nodes=1 ports=grpc
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c, pair := dist.Require(t), selfsigned.New(t)
		dist.Serve(t.Context(), c, serveTLS, pair)
		trust := grpc.WithTransportCredentials(credentials.NewClientTLSFromCert(pair.Roots(), "127.0.0.1"))
		w := workload.Custom(t, c, increments, func(n *dist.Node) (workload.CustomClient[int64, int64], error) {
			conn, err := grpc.NewClient(n.Addr("grpc"), trust)
			return adapter{conn}, err
		})
		t.Faults(c, explore.Only("kill", "kill-at", "stop", "pause", "sever", "disk-slow"))
		w.Check()
	})
}

func serveTLS(ctx context.Context, pair selfsigned.Pair) error {
	certificate, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	if err != nil {
		return err
	}
	ln, err := dist.Self(ctx).Listen("grpc")
	if err != nil {
		return err
	}
	g := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&certificate)))
	RegisterCounterServer(g, &Server{Dir: dist.Self(ctx).Dir()})
	defer context.AfterFunc(ctx, g.Stop)()
	return g.Serve(ln)
}

type adapter struct{ *grpc.ClientConn }

func (a adapter) Do(ctx context.Context, delta int64) (int64, error) {
	r, err := NewCounterClient(a).Add(ctx, &AddRequest{Name: "visits", Delta: delta}, grpc.WaitForReady(true))
	return r.GetValue(), err
}

// increments adds one to a counter, or reads it by adding nothing.
var increments = workload.Spec[int64, int64]{
	Name: "counter",
	Next: func(_ *rand.Rand, write bool) int64 {
		if write {
			return 1
		}
		return 0
	},
	Check: func(ops []workload.Operation[int64, int64]) []workload.Anomaly {
		for i, op := range ops {
			least, most := op.In, int64(0)
			for _, other := range ops {
				if other.Return < op.Call {
					least = max(least, other.Out+op.In)
				}
				if other.Call <= op.Return {
					most += other.In
				}
			}
			if op.Known && (op.Out < least || op.Out > most) {
				return []workload.Anomaly{{Name: "wrong count", Summary: fmt.Sprintf("got %d, want %d to %d", op.Out, least, most), Ops: []int{i}}}
			}
		}
		return nil
	},
}
