package shards

import (
	"context"
	"errors"
	"log"
	"math"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

// A Move asks the controller to move a shard to the store with index To.
type Move struct{ Shard, To int }

// A placement says who owns a shard, and how far its move has come.
type placement struct {
	Shard, Epoch int
	Owner, Other int
	Phase        string // copy (from Owner to Other), switch (to Owner), undo (to Owner), or empty
}

type controller struct {
	ctx    context.Context
	stores []string
	client *http.Client

	mu      sync.Mutex
	journal *server.Journal[placement]
	table   [Shards]placement
}

// NewController recovers the controller from dir, and resumes the moves that were in progress.
func NewController(ctx context.Context, dir string, stores []string, balanceEvery time.Duration) http.Handler {
	c := &controller{ctx: ctx, stores: stores, client: server.NewClient(2 * time.Second)}
	for i := range Shards {
		c.table[i] = placement{Shard: i, Owner: i % len(stores)}
	}
	c.journal = server.OpenJournal(dir, func(p placement) { c.table[p.Shard] = p })
	for _, p := range c.table {
		go c.drive(p)
	}
	go server.Every(ctx, balanceEvery, c.balance)
	mux := http.NewServeMux()
	server.Handle(mux, "/owners", c.owners)
	server.Handle(mux, "/move", c.move)
	return mux
}

func (c *controller) owners(context.Context, server.None) (owners [Shards]int, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, p := range c.table {
		owners[i] = p.Owner
	}
	return owners, nil
}

func (c *controller) save(p placement) {
	c.journal.Append(p)
	c.table[p.Shard] = p
	log.Printf("placement: %+v", p)
}

// move starts to move a shard.
func (c *controller) move(_ context.Context, m Move) (server.None, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.table[m.Shard]
	if p.Phase != "" || p.Owner == m.To {
		return server.None{}, errors.New("the shard is moving, or already there")
	}
	p.Epoch, p.Other, p.Phase = p.Epoch+1, m.To, "copy"
	c.save(p)
	go c.drive(p)
	return server.None{}, nil
}

// drive takes a move to its end. It is rolled back if the copy fails.
func (c *controller) drive(p placement) {
	const forever = math.MaxInt
	send := func(to int, op string, data content, tries int) (content, error) {
		for wait := 200 * time.Millisecond; ; wait = min(2*wait, 10*time.Second) {
			out, err := server.Call[content](c.ctx, c.client, c.stores[to], "/shard/"+op, command{Op: op, Shard: p.Shard, Epoch: p.Epoch, Content: data})
			if err != nil {
				log.Printf("shard %d: %v", p.Shard, err)
			}
			if tries--; err == nil || tries == 0 || !server.Sleep(c.ctx, wait) {
				return out, err
			}
		}
	}
	for p.Phase != "" {
		if p.Phase == "copy" {
			data, err := send(p.Owner, "freeze", content{}, 3)
			if err == nil {
				_, err = send(p.Other, "install", data, 3)
			}
			if err == nil {
				p.Owner, p.Other, p.Phase = p.Other, p.Owner, "switch"
			} else {
				p.Epoch, p.Phase = p.Epoch+1, "undo"
			}
		} else {
			tries := forever
			if server.Bug == "undo-after-timeout" && p.Phase == "switch" {
				tries = 3
			}
			if _, err := send(p.Owner, "activate", content{}, tries); err != nil {
				p.Epoch, p.Owner, p.Other, p.Phase = p.Epoch+1, p.Other, p.Owner, "undo"
			} else {
				_, _ = send(p.Other, "release", content{}, forever)
				p.Phase = ""
			}
		}
		if c.ctx.Err() != nil {
			return
		}
		c.mu.Lock()
		c.save(p)
		c.mu.Unlock()
	}
}

// balance moves the busiest shard to the idlest store that answers.
func (c *controller) balance() {
	byShard, byStore := make([]int, Shards), make([]int, len(c.stores))
	for i, addr := range c.stores {
		load, err := server.Call[[Shards]int](c.ctx, c.client, addr, "/load", server.None{})
		if err != nil {
			byStore[i] = math.MaxInt
			continue
		}
		for shard, n := range load {
			byShard[shard] += n
			byStore[i] += n
		}
	}
	if most := slices.Max(byShard); most > 0 {
		_, _ = c.move(c.ctx, Move{slices.Index(byShard, most), slices.Index(byStore, slices.Min(byStore))})
	}
}
