//go:build systems

package cache

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
)

const smallLog = 4

// A scenario changes "key" from "old" to "new", and tries to leave the old value in the reader's cache.
type scenario struct {
	ctx     context.Context
	cluster *dist.Cluster
	store   *dist.Node
	reader  *dist.Node
	writer  *dist.Node
}

// TestDirected shows that each bug can be reached.
//
//dist:nodes=1 group=store ports=http simulate=only
//dist:nodes=2 group=cache ports=http
func TestDirected(t *testing.T) {
	for _, test := range []struct {
		bug string
		run func(scenario)
	}{
		{bugEvictOnSuccess, evictOnSuccess},
		{bugEpochIgnored, epochIgnored},
		{bugFillAfterInvalidation, fillAfterInvalidation},
		{bugNoGracePeriod, noGracePeriod},
		{bugFillAfterFlush, fillAfterFlush},
		{bugSilentGap, silentGap},
	} {
		t.Run(test.bug, func(t *testing.T) {
			c := dist.Require(t)
			start(t.Context(), c, smallLog)
			caches := c.Group("cache")
			s := scenario{t.Context(), c, c.Group("store").Node(0), caches.Node(0), caches.Node(1)}
			s.put("key", "old")
			s.get("other") // opens a connection
			test.run(s)
			if got := s.get("key"); got != "new" {
				t.Fatalf("wrong: read %q", got)
			}
		})
	}
}

func (s scenario) get(key string) string {
	value, err := client(s.reader.Addr("http")).Get(s.ctx, key)
	server.Must(err)
	return value
}

func (s scenario) put(key, value string) {
	server.Must(client(s.writer.Addr("http")).Put(s.ctx, key, value))
}

func (s scenario) overflowLog() {
	for range smallLog {
		s.put("other", "value")
	}
}

func (s scenario) restartStore() {
	s.store.Kill()
	s.store.Restart(s.ctx)
	time.Sleep(100 * time.Millisecond)
}

// slowFill starts a read whose reply takes four seconds. Later replies on other connections overtake it.
func (s scenario) slowFill() <-chan string {
	s.cluster.Link(s.store, s.reader).Delay(4*time.Second, 0)
	result := make(chan string, 1)
	go func() { result <- s.get("key") }()
	time.Sleep(50 * time.Millisecond)
	s.cluster.Link(s.store, s.reader).Delay(time.Millisecond, 0)
	return result
}

func evictOnSuccess(s scenario) {
	s.get("key")
	s.cluster.Link(s.store, s.reader).Sever()
	_ = client(s.reader.Addr("http")).Put(s.ctx, "key", "new") // commits, and times out
	s.cluster.Heal()
	time.Sleep(Lease)
}

func epochIgnored(s scenario) {
	s.get("key")
	s.reader.Pause()
	s.restartStore()
	s.put("key", "new")
	s.reader.Resume()
	time.Sleep(Lease)
}

func fillAfterInvalidation(s scenario) {
	fill := s.slowFill()
	s.put("key", "new")
	<-fill
}

func noGracePeriod(s scenario) {
	s.get("key")
	s.cluster.Link(s.reader, s.store).Cut()
	s.restartStore()
	s.put("key", "new")
	time.AfterFunc(100*time.Millisecond, func() { s.cluster.Heal() })
}

func fillAfterFlush(s scenario) {
	fill := s.slowFill()
	s.reader.Pause()
	s.put("other", "value") // answers the poll that is waiting
	s.put("key", "new")
	s.overflowLog()
	s.reader.Resume()
	<-fill
}

func silentGap(s scenario) {
	s.get("key")
	s.cluster.Link(s.store, s.reader).Sever()
	s.put("key", "new")
	s.overflowLog()
	s.cluster.Heal()
	time.Sleep(Lease)
}
