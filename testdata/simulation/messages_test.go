package simulation

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has nodes that say what has happened to their messages. Its tests run on real processes too.

// noticed has what the node has noticed, as keys.
var noticed sync.Map

func hasNoticed(_ context.Context, what string) (bool, error) {
	_, ok := noticed.Load(what)
	return ok, nil
}

// periodically calls f with 1, 2 and so on, until ctx ends.
func periodically(ctx context.Context, every time.Duration, f func(int)) {
	for i := 1; ctx.Err() == nil; i++ {
		f(i)
		time.Sleep(every)
	}
}

// publishVersions installs a version only after the previous one. That is rare among its heartbeats.
func publishVersions(ctx context.Context) error {
	client := http.Client{Timeout: 300 * time.Millisecond}
	post := func(path string) bool {
		resp, err := client.Post("http://"+dist.Self(ctx).Group("store").Addrs("peer")[0]+path, "", nil)
		return err == nil && resp.Body.Close() == nil
	}
	version := 1
	go periodically(ctx, 100*time.Millisecond, func(int) { post("/heartbeat") })
	go periodically(ctx, 500*time.Millisecond, func(int) {
		if post(fmt.Sprintf("/install/%d?key=hunter", version)) {
			version++
		}
	})
	return nil
}

func storeVersions(ctx context.Context) error {
	var mu sync.Mutex
	var newest int
	mux := http.NewServeMux()
	mux.HandleFunc("/install/{version}", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		version := must(strconv.Atoi(r.PathValue("version")))
		if version < newest && os.Getenv("FIXED") == "" {
			noticed.Store("rollback", true)
		}
		newest = max(newest, version)
	})
	return http.Serve(must(dist.Self(ctx).Listen("peer")), mux)
}

//dist:nodes=1 group=ctl simulate
//dist:nodes=1 group=store ports=peer
func TestLateInstall(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Group("store").Serve(t.Context(), storeVersions)
		c.Group("ctl").Serve(t.Context(), publishVersions)
		// Each of these could let a request overtake another, too.
		kinds := explore.Without("cut", "delay", "pause", "preempt", "kill", "power-off")
		if only := os.Getenv("ONLY"); only != "" {
			kinds = explore.Only(strings.Split(only, ",")...)
		}
		t.Faults(c, kinds)
		if must(dist.Call(t.Context(), c.Group("store").Node(0), hasNoticed, "rollback")) {
			t.Error("an old version was installed")
		}
	})
}

// streamVersions serves a version that rises, on request and as a stream.
func streamVersions(ctx context.Context) error {
	began := time.Now()
	version := func() int64 { return int64(time.Since(began) / (500 * time.Millisecond)) }
	mux := http.NewServeMux()
	mux.HandleFunc("/version", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, version()) })
	mux.HandleFunc("/watch", func(w http.ResponseWriter, r *http.Request) {
		periodically(r.Context(), 500*time.Millisecond, func(int) {
			fmt.Fprintln(w, version())
			http.NewResponseController(w).Flush()
		})
	})
	return (&http.Server{Handler: mux, Protocols: httpVersion()}).Serve(must(dist.Self(ctx).Listen("peer")))
}

func httpVersion() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(os.Getenv("WAY") == "http2")
	p.SetHTTP1(!p.UnencryptedHTTP2())
	return p
}

// cacheVersions notices if a poll has overtaken an event of the watch by more than a version.
func cacheVersions(ctx context.Context) error {
	var polled atomic.Int64
	follow := func(path string, apply func(version int64)) {
		client := http.Client{Transport: &http.Transport{Protocols: httpVersion()}}
		periodically(ctx, 200*time.Millisecond, func(int) {
			if resp, err := client.Get("http://" + dist.Self(ctx).Group("store").Addrs("peer")[0] + path); err == nil {
				defer resp.Body.Close()
				for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
					apply(must(strconv.ParseInt(lines.Text(), 10, 64)))
				}
			}
		})
	}
	go follow("/version", polled.Store)
	go follow("/watch", func(version int64) {
		noticed.Store("event", true)
		if version < polled.Load()-1 {
			noticed.Store("rollback", true)
		}
	})
	return nil
}

//dist:nodes=1 group=cache simulate
//dist:nodes=1 group=store ports=peer
func TestLateEvent(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		cache := c.Group("cache").Node(0)
		c.Group("store").Serve(t.Context(), streamVersions)
		cache.Serve(t.Context(), cacheVersions)
		dist.Eventually(t, time.Minute, func(t testing.TB) { // the reply to the watch has begun
			if !must(dist.Call(t.Context(), cache, hasNoticed, "event")) {
				t.Error("no event has arrived")
			}
		})
		t.Faults(c, explore.Only("late-message"))
		if must(dist.Call(t.Context(), cache, hasNoticed, "rollback")) {
			t.Error("the cache has gone back to an older version")
		}
	})
}

// scripts returns what each end of a connection sends: a known protocol, and noise. No part of either repeats.
var scripts = sync.OnceValue(func() (all [2][]byte) {
	for i := range 5000 {
		body := strings.Repeat("x", i%100)
		all[0] = fmt.Appendf(all[0], "PUT /item/%d HTTP/1.1\r\nContent-Length: %d\r\n\r\n%s", i, len(body), body)
	}
	all[1] = make([]byte, len(all[0]))
	rand.NewChaCha8([32]byte{}).Read(all[1])
	return all
})

// recite sends a script in pieces of any size, and panics unless it receives the beginning of the same.
func recite(conn net.Conn, script []byte, seed int) {
	defer conn.Close()
	go func() {
		defer conn.Close()
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		for rest := script; len(rest) > 0; time.Sleep(time.Duration(r.IntN(3)) * 50 * time.Millisecond) {
			n, err := conn.Write(rest[:min(len(rest), 1+r.IntN(1<<r.IntN(18)))])
			if err != nil {
				return
			}
			rest = rest[n:]
		}
	}()
	buffer := make([]byte, 8<<10)
	for at := 0; ; {
		n, err := conn.Read(buffer)
		if !bytes.HasPrefix(script[at:], buffer[:n]) {
			panic(fmt.Sprintf("the connection has changed its bytes after %d", at))
		}
		if err != nil {
			return
		}
		at += n
		noticed.Store("bytes", true)
	}
}

func reciteScripts(ctx context.Context) error {
	self := dist.Self(ctx)
	listener, other := must(self.Listen("peer")), 1-self.Index()
	go periodically(ctx, 50*time.Millisecond, func(i int) {
		if conn, err := net.Dial("tcp", self.Addrs("peer")[other]); err == nil {
			recite(conn, scripts()[other], i)
		}
	})
	go periodically(ctx, 0, func(i int) {
		if conn, err := listener.Accept(); err == nil {
			go recite(conn, scripts()[self.Index()], -i)
		}
	})
	return nil
}

//dist:nodes=2 ports=peer simulate
func TestBytesStay(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), reciteScripts)
		t.Faults(c, explore.Only("late-message", "lost-message", "cut", "sever", "delay"))
		if !must(dist.Call(t.Context(), c.Node(0), hasNoticed, "bytes")) {
			t.Error("nothing has arrived")
		}
	})
}

func countDatagrams(ctx context.Context) error {
	self := dist.Self(ctx)
	conn := must(self.ListenPacket("peer"))
	other := must(net.ResolveUDPAddr("udp", self.Addrs("peer")[1-self.Index()]))
	go periodically(ctx, 5*time.Millisecond, func(i int) { conn.WriteTo(binary.BigEndian.AppendUint32(nil, uint32(i)), other) })
	seen := make(map[uint32]bool)
	for b := make([]byte, 4); ; {
		if _, _, err := conn.ReadFrom(b); err != nil {
			return err
		}
		n := binary.BigEndian.Uint32(b)
		if seen[n] {
			noticed.Store("duplicate-datagrams", true)
		} else if seen[n+1] {
			noticed.Store("reorder-datagrams", true)
		}
		seen[n] = true
	}
}

//dist:nodes=2 ports=peer simulate
func TestStrayDatagrams(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), countDatagrams)
		t.Faults(c, explore.Only(os.Getenv("ONLY")))
		for _, kind := range []string{"reorder-datagrams", "duplicate-datagrams"} {
			if got := must(dist.Call(t.Context(), c.Node(0), hasNoticed, kind)); got != (kind == os.Getenv("ONLY")) {
				t.Errorf("the node has noticed %s: %v", kind, got)
			}
		}
	})
}
