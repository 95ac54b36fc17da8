// Package power cuts the power of databases under load, and checks that they have kept what they had
// acknowledged.
package power

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

var rounds = flag.Int("rounds", 3, "how often a power failure is to undo something of each database")

// An entry is what a client writes in one transaction: its next number, and a value derived from that number,
// which overwrites one of its earlier values.
type entry struct{ Client, N int }

const slots = 16 // of each client

// text returns the value that an entry writes to its slot.
func (e entry) text() []byte {
	b := make([]byte, 100+e.N*997%5000)
	r := rand.New(rand.NewPCG(uint64(e.Client), uint64(e.N)))
	for i := range b {
		b[i] = 'a' + byte(r.IntN(26))
	}
	return b
}

// A database is a database under test.
type database struct {
	// open is called after each start of the node.
	open func(ctx context.Context, n *dist.Node) error
	// put returns when an entry is durable.
	put func(ctx context.Context, n *dist.Node, e entry) error
	// last checks all slots of a client, and returns the number that the client has written last, or 0 if it has
	// written none.
	last func(ctx context.Context, n *dist.Node, client int) (int, error)
}

const clients = 4

// outlast cuts the power of a node repeatedly, while clients write.
func outlast(t *testing.T, n *dist.Node, d database) {
	ctx := t.Context()
	if err := d.open(ctx, n); err != nil {
		t.Fatal(err)
	}
	var acknowledged [clients]int
	writes, undone := 0, 0
	for round := 1; undone < *rounds; round++ {
		if round > 20+5**rounds {
			t.Fatalf("%d of %d power failures have undone something", undone, round-1)
		}
		// Slow syncs keep a write in flight most of the time.
		if err := n.Disk().Syncs().Slow(time.Millisecond); err != nil {
			t.Fatal(err)
		}
		if round%2 == 0 { // the disk may also have persisted some unsynced writes
			n.Disk().Reorder()
		}
		var total atomic.Int64
		enough, limit := make(chan struct{}), 1+rand.Int64N(60)
		load, stop := context.WithCancel(ctx)
		var busy sync.WaitGroup
		for c := range clients {
			busy.Go(func() {
				for load.Err() == nil {
					e := entry{c, acknowledged[c] + 1}
					if err := d.put(load, n, e); err != nil {
						if total.Load() < limit {
							t.Errorf("round %d: %+v: %v", round, e, err)
						}
						return
					}
					acknowledged[c] = e.N
					if total.Add(1) == limit {
						close(enough)
					}
				}
			})
		}
		select {
		case <-enough:
		case <-time.After(time.Minute):
			t.Errorf("round %d: %d writes in a minute", round, total.Load())
		}
		var err error
		if round%3 == 0 { // at one of the next file operations
			if err = n.Disk().At(1 + rand.N(20)).PowerOff(); err == nil {
				_, err = n.Wait(ctx)
			}
		} else {
			time.Sleep(rand.N(3 * time.Millisecond)) // at any moment, not when a client has its answer
			err = n.PowerOff(ctx)
		}
		stop()
		busy.Wait()
		if err != nil || t.Failed() {
			t.FailNow()
		}
		writes += int(total.Load())
		if lost := n.Disk().Lost(); len(lost.Files)+len(lost.Names) > 0 {
			undone++
		}
		if err := errors.Join(n.Disk().Heal(), n.Restart(ctx), d.open(ctx, n)); err != nil {
			t.Fatalf("round %d: after %v: %v", round, n.Disk().Lost(), err)
		}
		for c := range clients {
			got, err := d.last(ctx, n, c)
			if err != nil || got < acknowledged[c] || got > acknowledged[c]+1 {
				t.Fatalf("round %d: client %d has %d, and %d was acknowledged: %v; after %v", round, c, got, acknowledged[c], err, n.Disk().Lost())
			}
			acknowledged[c] = got
		}
	}
	t.Logf("%d power failures have undone something, among %d acknowledged writes", undone, writes)
}

// needs skips a test if a program is not installed.
func needs(t *testing.T, program string) {
	if _, err := exec.LookPath(program); err != nil {
		t.Skip(err)
	}
}

//dist:nodes=1
func TestBolt(t *testing.T) {
	t.Parallel()
	outlast(t, dist.Require(t).Node(0), embedded("bolt"))
}

//dist:nodes=1
func TestPebble(t *testing.T) {
	t.Parallel()
	outlast(t, dist.Require(t).Node(0), embedded("pebble"))
}

//dist:nodes=1
func TestBadger(t *testing.T) {
	t.Parallel()
	outlast(t, dist.Require(t).Node(0), embedded("badger"))
}

//dist:nodes=1
func TestSQLite(t *testing.T) {
	t.Parallel()
	needs(t, "sqlite3")
	outlast(t, dist.Require(t).Node(0), embedded("sqlite"))
}

//dist:nodes=1 program=etcd
func TestEtcd(t *testing.T) {
	t.Parallel()
	outlast(t, dist.Require(t).Node(0), etcd())
}

//dist:nodes=1 program=postgres
func TestPostgreSQL(t *testing.T) {
	t.Parallel()
	needs(t, "postgres")
	needs(t, "psql")
	outlast(t, dist.Require(t).Node(0), postgres())
}
