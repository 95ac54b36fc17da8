// Package states is a membership protocol for the tests of dist.Observe. The variable FLAW plants a bug, or a mistake of a test.
package states

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	beat    = 100 * time.Millisecond
	expiry  = 6 * beat  // after which a silent peer is dropped
	timeout = 10 * beat // of one heartbeat
)

// A Member sends heartbeats to its peers, and knows those whose heartbeats it gets.
type Member struct {
	name   string
	client *http.Client

	mu    sync.Mutex
	heard map[string]time.Time
	beats int
}

// A View is what a member believes.
type View struct {
	Members []string
	Beats   int
}

// Start runs a member until ctx ends.
func Start(ctx context.Context, name string, l net.Listener, peers []string) *Member {
	m := &Member{name: name, client: &http.Client{Transport: new(http.Transport), Timeout: timeout}, heard: make(map[string]time.Time)}
	context.AfterFunc(ctx, func() { l.Close() })
	go http.Serve(l, m)
	if os.Getenv("FLAW") == "one-sender" { // a peer that is cut off holds up the heartbeats to all others
		go m.send(ctx, peers...)
		return m
	}
	for _, peer := range peers {
		go m.send(ctx, peer)
	}
	return m
}

func (m *Member) send(ctx context.Context, peers ...string) {
	for n := 1; ctx.Err() == nil; n++ {
		for _, peer := range peers {
			if r, err := m.client.Post("http://"+peer, "text/plain", strings.NewReader(fmt.Sprint(m.name, " ", n))); err == nil {
				r.Body.Close()
			}
		}
		time.Sleep(beat)
	}
}

func (m *Member) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	m.mu.Lock()
	defer m.mu.Unlock()
	if name, _, ok := strings.Cut(string(body), " "); ok {
		m.heard[name] = time.Now()
		m.beats++
	}
}

// View returns the members that m knows, itself included.
func (m *Member) View() View {
	m.mu.Lock()
	defer m.mu.Unlock()
	v := View{Members: []string{m.name}, Beats: m.beats}
	for name, last := range m.heard {
		if name != m.name && time.Since(last) < expiry {
			v.Members = append(v.Members, name)
		}
	}
	slices.Sort(v.Members)
	return v
}
