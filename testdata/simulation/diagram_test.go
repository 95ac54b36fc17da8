package simulation

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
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

// relayParcels passes requests on to the second node, over one connection. The first request also starts two loops.
func relayParcels(ctx context.Context) error {
	self := dist.Self(ctx)
	l, err := self.Listen("http")
	if err != nil {
		return err
	}
	next := self.Addrs("http")[1]
	post := func(path string) {
		if r, err := http.Post("http://"+next+path, "", nil); err == nil {
			r.Body.Close()
		}
	}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: next})
	proxy.Transport = &http.Transport{MaxConnsPerHost: 1}
	startLoops := sync.OnceFunc(func() {
		go func() {
			for range time.Tick(time.Second) {
				post("/tick")
			}
		}()
		go func() {
			if conn, err := net.Dial("tcp", self.Addrs("greeting")[1]); err == nil {
				io.ReadAll(conn)
				post("/greeted")
			}
		}()
	})
	mux := http.NewServeMux()
	mux.Handle("/", proxy)
	mux.HandleFunc("/start", func(http.ResponseWriter, *http.Request) {
		startLoops()
		for _, size := range []int{0, 1} {
			values := make(chan int, size)
			go func() {
				defer close(values)
				for i := range 3 {
					values <- i
				}
			}()
			go func() {
				time.Sleep(time.Second)
				for range values {
				}
				post("/afterwards")
			}()
		}
		net.Dial("tcp", self.Addrs("closed")[1])
	})
	return http.Serve(l, mux)
}

// greet greets one connection, a second after it has opened.
func greet(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("greeting")
	if err != nil {
		return err
	}
	go func() {
		if conn, err := l.Accept(); err == nil {
			time.Sleep(time.Second)
			io.WriteString(conn, "hello")
			conn.Close()
		}
	}()
	return nil
}

// In TestRelayedParcels the path of each request names its client.
//
//dist:nodes=2 ports=http,greeting,closed simulate=only
func TestRelayedParcels(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Node(1).Do(ctx, greet)
	c.Node(1).Serve(ctx, acceptParcels)
	c.Node(0).Serve(ctx, relayParcels)
	h := history.New[string, int](t)
	h.Clients(3, func(ctx context.Context, client *history.Client[string, int]) {
		path := "/" + string(rune('a'+client.ID))
		if client.ID == 0 && client.N == 0 {
			path = "/start"
		}
		client.Write(path, func() (int, error) {
			r, err := http.Post("http://"+c.Node(0).Addr("http")+path, "", nil)
			if err != nil {
				return 0, err
			}
			return r.StatusCode, r.Body.Close()
		})
	})
	h.Await(30)(ctx)
	h.Stop()
	time.Sleep(3 * time.Second)
	t.Error("too many parcels")
}
