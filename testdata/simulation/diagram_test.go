package simulation

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has the failures whose messages the report draws.

func acceptParcels(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	return http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { fmt.Println("a parcel has come") }))
}

// sendParcel makes one attempt, whose result does not matter.
func sendParcel(ctx context.Context) error {
	client := http.Client{Timeout: 10 * time.Second}
	if r, err := client.Post("http://"+dist.Self(ctx).Addrs("http")[1]+"/parcel/secret7", "", nil); err == nil {
		r.Body.Close()
	}
	return nil
}

//dist:nodes=2 ports=http simulate=only
func TestOvertakenParcel(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, acceptParcels)
	sender, link := c.Node(0), c.Link(c.Node(0), c.Node(1))
	sender.Do(ctx, sendParcel) // opens a connection
	for _, delay := range []time.Duration{15 * time.Second, time.Millisecond, time.Hour} {
		link.Delay(delay, 0)
		sender.Do(ctx, sendParcel)
	}
	t.Error("too many parcels")
}

// TestParcelsDuringFaults is for a plan whose action sends a parcel.
//
//dist:nodes=2 ports=http simulate
func TestParcelsDuringFaults(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), acceptParcels)
		t.Faults(c, explore.Action("send", func(ctx context.Context, n *dist.Node) error { return n.Try().Do(ctx, sendParcel) }))
		t.Error("too many parcels")
	})
}
