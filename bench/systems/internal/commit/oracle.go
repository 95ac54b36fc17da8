package commit

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"sync"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

const (
	reservation     = 100_000 // the range of timestamps that one sync pays for
	collectInterval = 10 * time.Minute
)

type oracle struct {
	stores []string
	web    *http.Client

	mu      sync.Mutex
	journal *server.Journal[Timestamp]
	last    Timestamp
	limit   Timestamp // durable, and at least as high as each timestamp that was ever issued
}

// NewOracle recovers the timestamp oracle from dir. Until ctx is done, it also collects the outcomes
// of old transactions from the stores at the given addresses. An operator can request that at /collect.
func NewOracle(ctx context.Context, dir string, stores []string) http.Handler {
	o := &oracle{stores: stores, web: server.NewClient(callTimeout)}
	o.journal = server.OpenJournal(dir, func(limit Timestamp) { o.limit = limit })
	o.last = o.limit
	log.Printf("issuing timestamps above %d", o.last)
	go server.Every(ctx, collectInterval, func() {
		if _, err := o.collect(ctx, server.None{}); err != nil {
			log.Printf("collection failed: %v", err)
		}
	})
	mux := http.NewServeMux()
	server.Handle(mux, "/timestamp", func(context.Context, server.None) (Timestamp, error) { return o.next(), nil })
	server.Handle(mux, "/collect", o.collect)
	server.Handle(mux, "/status", o.latest)
	return mux
}

func (o *oracle) next() Timestamp {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == o.limit {
		o.limit += reservation
		o.journal.Append(o.limit)
	}
	o.last += 2
	return o.last
}

// collect makes the stores forget the outcomes that no recovery can need. It fails unless all stores answer.
// Transactions that have begun, and are not prepared yet, abort.
func (o *oracle) collect(ctx context.Context, _ server.None) (server.None, error) {
	fence := o.next()
	horizon := fence
	for i, addr := range o.stores {
		oldest, err := server.Call[Timestamp](ctx, o.web, addr, "/fence", fence)
		if err != nil {
			return server.None{}, fmt.Errorf("store %d: %w", i, err)
		}
		horizon = min(horizon, oldest)
	}
	log.Printf("collecting the outcomes before %d", horizon)
	for i, addr := range o.stores {
		if _, err := server.Call[server.None](ctx, o.web, addr, "/forget", horizon); err != nil {
			return server.None{}, fmt.Errorf("store %d: %w", i, err)
		}
	}
	return server.None{}, nil
}
