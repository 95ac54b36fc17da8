package states

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
)

// TestOperationsThroughRunAndSend fails for its artifacts. Each request is named after its client.
//
//dist:nodes=2 embedded simulate
func TestOperationsThroughRunAndSend(t *testing.T) {
	if os.Getenv("FLAW") == "" {
		t.Skip("FLAW is not set")
	}
	c, h := dist.Require(t), history.New[string, int](t)
	h.Clients(3, func(ctx context.Context, client *history.Client[string, int]) {
		client.Write("x", func() (int, error) {
			return 0, c.Node(0).Run(ctx, func(ctx context.Context) error {
				_, err := dist.Send(ctx, c.Node(0), c.Node(1), strconv.Itoa(client.ID), func(context.Context) (int, error) { return 0, nil })
				return err
			})
		})
	})
	h.Await(30)(t.Context())
	h.Stop()
	t.Error("on purpose")
}

//dist:nodes=1 embedded
func TestTornWriteIsCalledOne(t *testing.T) {
	n := dist.Require(t).Node(0)
	wal := filepath.Join(n.Dir(), "wal")
	dist.Embed(t.Context(), n, func(context.Context, *dist.Node) (*os.File, error) {
		f, err := os.Create(wal)
		if err == nil {
			f.Sync()
			_, err = f.Write(make([]byte, 1<<20))
		}
		return f, err
	})
	n.PowerOff(t.Context())
	info, err := os.Stat(wal)
	if err != nil {
		t.Fatal(err)
	}
	lost, isTorn := n.Disk().Lost().String(), 0 < info.Size() && info.Size() < 1<<20
	if strings.Contains(lost, "a torn write: only its first "+strconv.FormatInt(info.Size(), 10)+" bytes") != isTorn {
		t.Errorf("%d bytes have survived, and the summary is %q", info.Size(), lost)
	}
}
