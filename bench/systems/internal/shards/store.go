// Package shards is a linearizable key-value store. Each shard lives on one store, and a controller moves shards between stores.
package shards

import (
	"context"
	"crypto/rand"
	"errors"
	"hash/crc32"
	"log"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

const (
	Shards    = 4
	Retention = 15 * time.Minute // for which a store keeps the data of a shard that has left
)

// ShardOf returns the shard that holds a key.
func ShardOf(key string) int { return int(crc32.ChecksumIEEE([]byte(key)) % Shards) }

// A Request is an operation of a client.
type Request struct {
	Op, Key, Old, Value string // Op is get, put or cas
	ID                  string // set by the first store, so that it can retry
}

// A Reply has the value that a get has read, or says whether a write took effect.
type Reply struct {
	Value string
	OK    bool
}

type content struct {
	Data map[string]string
	Seen map[string]bool // the result of each write, by its ID
}

type shard struct {
	content
	epoch    int
	state    string // the last command: activate, freeze, install or release
	deleteAt time.Time
	load     int
}

// A command is a message of the controller, and a record of the journal.
type command struct {
	Op           string
	Shard, Epoch int
	Content      content   `json:",omitzero"`
	Write        Request   `json:",omitzero"`
	At           time.Time `json:",omitzero"`
}

type store struct {
	controller string
	peers      []string
	client     *http.Client

	mu      sync.Mutex
	journal *server.Journal[command]
	shards  [Shards]shard
	owners  [Shards]int // a cache
}

// NewStore recovers a store from dir. Its own address is peers[self].
func NewStore(ctx context.Context, dir string, self int, peers []string, controller string) http.Handler {
	s := &store{controller: controller, peers: peers, client: server.NewClient(time.Second)}
	for i := range Shards {
		s.apply(command{Op: "delete", Shard: i})
		if s.owners[i] = i % len(peers); s.owners[i] == self {
			s.shards[i].state = "activate"
		}
	}
	s.journal = server.OpenJournal(dir, s.apply)
	go server.Every(ctx, time.Minute, s.clean)
	mux := http.NewServeMux()
	server.Handle(mux, "/kv", s.route)
	server.Handle(mux, "/local", s.local)
	server.Handle(mux, "/shard/", s.control)
	server.Handle(mux, "/load", s.load)
	server.Handle(mux, "/status", s.status)
	return mux
}

func (s *store) commit(c command) {
	if server.Bug != "freeze-in-memory" || c.Op != "freeze" {
		s.journal.Append(c)
	}
	s.apply(c)
}

func (s *store) apply(c command) {
	sh := &s.shards[c.Shard]
	switch c.Op {
	case "write":
		w := c.Write
		sh.Seen[w.ID] = w.Op == "put" || sh.Data[w.Key] == w.Old
		if sh.Seen[w.ID] {
			sh.Data[w.Key] = w.Value
		}
		return
	case "delete":
		sh.content, sh.deleteAt = content{map[string]string{}, map[string]bool{}}, time.Time{}
		return
	case "install":
		sh.content = c.Content
		if server.Bug != "cleanup-after-return" {
			sh.deleteAt = time.Time{}
		}
		if c.Epoch == sh.epoch {
			return
		}
	case "release":
		sh.deleteAt = c.At.Add(Retention)
	}
	sh.epoch, sh.state = c.Epoch, c.Op
}

// route serves a client: it finds the shard's owner, and retries for five seconds.
func (s *store) route(ctx context.Context, r Request) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	r.ID = rand.Text()[:10]
	for wait := 20 * time.Millisecond; ; wait = min(2*wait, time.Second) {
		if reply, err := s.local(ctx, r); err == nil {
			return reply, nil
		}
		s.mu.Lock()
		owner := s.peers[s.owners[ShardOf(r.Key)]]
		s.mu.Unlock()
		reply, err := server.Call[Reply](ctx, s.client, owner, "/local", r)
		if err == nil || !server.Sleep(ctx, wait) {
			return reply, err
		}
		if owners, err := server.Call[[Shards]int](ctx, s.client, s.controller, "/owners", server.None{}); err == nil {
			s.mu.Lock()
			s.owners = owners
			s.mu.Unlock()
		}
	}
}

// local serves a request if this store owns the shard.
func (s *store) local(_ context.Context, r Request) (Reply, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sh := &s.shards[ShardOf(r.Key)]
	frozenRead := server.Bug == "read-while-frozen" && sh.state == "freeze" && r.Op == "get"
	if sh.state != "activate" && !frozenRead {
		return Reply{}, errors.New("not the owner")
	}
	sh.load++
	if r.Op == "get" {
		return Reply{Value: sh.Data[r.Key]}, nil
	}
	if _, done := sh.Seen[r.ID]; !done {
		s.commit(command{Op: "write", Shard: ShardOf(r.Key), Write: r})
	}
	return Reply{OK: sh.Seen[r.ID]}, nil
}

// control obeys the controller. Each command may arrive twice, or late.
func (s *store) control(_ context.Context, c command) (content, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sh := &s.shards[c.Shard]
	switch {
	case c.Epoch < sh.epoch, c.Epoch == sh.epoch && c.Op == "freeze" && sh.state != "freeze":
		return content{}, errors.New("stale epoch")
	case c.Epoch == sh.epoch && c.Op == "install" && server.Bug != "late-install":
		return content{}, nil
	}
	c.At = time.Now()
	s.commit(c)
	log.Printf("shard %d: %s, epoch %d", c.Shard, c.Op, c.Epoch)
	if c.Op != "freeze" {
		return content{}, nil
	}
	if server.Bug == "dedup-left-behind" {
		return content{maps.Clone(sh.Data), map[string]bool{}}, nil
	}
	return content{maps.Clone(sh.Data), maps.Clone(sh.Seen)}, nil
}

// load returns the number of requests to each shard since the last call.
func (s *store) load(context.Context, server.None) (load [Shards]int, _ error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.shards {
		load[i], s.shards[i].load = s.shards[i].load, 0
	}
	return load, nil
}

// clean deletes the shards that left more than Retention ago.
func (s *store) clean() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, sh := range s.shards {
		if !sh.deleteAt.IsZero() && time.Now().After(sh.deleteAt) {
			log.Printf("shard %d: deleting %d orphaned keys", i, len(sh.Data))
			s.commit(command{Op: "delete", Shard: i})
		}
	}
}
