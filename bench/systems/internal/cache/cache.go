package cache

import (
	"context"
	"log"
	"net/http"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

const reconnectInterval = 250 * time.Millisecond

type cache struct {
	id     int
	store  string
	client *http.Client

	mu       sync.Mutex
	expiry   time.Time // of the lease
	entries  map[string]string
	fills    map[string]int // by key, the read whose result may become an entry
	lastFill int
	writing  map[string]int // the number of this cache's writes in flight, by key
}

// NewCache returns an empty cache of the store at the given address. Each cache needs its own id.
func NewCache(ctx context.Context, id int, store string) http.Handler {
	c := &cache{
		id:      id,
		store:   store,
		client:  server.NewClient(5 * time.Second),
		entries: map[string]string{},
		fills:   map[string]int{},
		writing: map[string]int{},
	}
	go c.follow(ctx)
	mux := http.NewServeMux()
	server.Handle(mux, "/get", c.get)
	server.Handle(mux, "/put", c.put)
	server.Handle(mux, "/status", c.status)
	return mux
}

func (c *cache) get(ctx context.Context, key string) (string, error) {
	c.mu.Lock()
	value, cached := c.entries[key]
	if cached && c.writing[key] == 0 && time.Now().Before(c.expiry) {
		c.mu.Unlock()
		return value, nil
	}
	c.lastFill++
	fill := c.lastFill
	c.fills[key] = fill
	c.mu.Unlock()

	reply, err := server.Call[readReply](ctx, c.client, c.store, "/read", key)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fills[key] == fill {
		delete(c.fills, key)
		if err == nil && reply.Cacheable {
			c.entries[key] = reply.Value
		}
	}
	return reply.Value, err
}

// put forwards a write once: a retry could apply it twice.
func (c *cache) put(ctx context.Context, w Write) (server.None, error) {
	c.mu.Lock()
	c.writing[w.Key]++
	c.mu.Unlock()

	w.Cache = c.id
	_, err := server.Call[server.None](ctx, c.client, c.store, "/write", w)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.writing[w.Key]--
	if server.Bug == bugEvictOnSuccess && err == nil {
		c.evict(w.Key)
	}
	return server.None{}, err
}

func (c *cache) evict(key string) {
	delete(c.entries, key)
	if server.Bug != bugFillAfterInvalidation {
		delete(c.fills, key)
	}
}

// follow polls the store until ctx is done.
func (c *cache) follow(ctx context.Context) {
	client := server.NewClient(Lease / 2)
	var applied cursor
	for ctx.Err() == nil {
		// The store counts from the poll's arrival, so the lease ends here first.
		expiry := time.Now().Add(Lease)
		reply, err := server.Call[pollReply](ctx, client, c.store, "/poll", pollRequest{c.id, applied})
		if err != nil {
			log.Print(err)
			server.Sleep(ctx, reconnectInterval)
			continue
		}
		c.renew(reply, expiry)
		applied = reply.Next
	}
}

// renew evicts what has changed, and only then extends the lease.
func (c *cache) renew(reply pollReply, expiry time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if reply.Flush {
		log.Printf("flushing %d entries", len(c.entries))
		clear(c.entries)
		if server.Bug != bugFillAfterFlush {
			clear(c.fills)
		}
	}
	for _, inv := range reply.Invalidations {
		if server.Bug == bugEvictOnSuccess && inv.Cache == c.id {
			continue
		}
		c.evict(inv.Key)
	}
	c.expiry = expiry
}
