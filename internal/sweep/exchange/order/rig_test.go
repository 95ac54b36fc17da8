package order_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file runs two requests through a tap and a scheduler, in fake time. Package exchange tests whole sweeps.

// The nodes after the two that serve the requests.
const (
	database = 2 + iota
	otherDatabase
	worker
)

const (
	transit    = time.Millisecond // of a request, and of its reply
	sampleRuns = 10
)

// A rig has two requests, and their profile.
type rig struct {
	*order.Profile
	t       *testing.T
	tap     *tap.Tap
	request func(*client)
	exempt  string       // the text of the exchanges that are never held; "" if there are none
	runs    atomic.Int32 // that have begun
}

// simulate runs a subtest in fake time. That may change the rig, and then has to call learn.
func simulate(t *testing.T, name string, request func(*client), test func(*testing.T, *rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			groups := []string{"api", "api", "db", "other", "worker"}
			tap := tap.NewTap(func(i int) fault.Node { return fault.Node{Name: fmt.Sprint("node-", i), Group: groups[i]} })
			defer time.Sleep(time.Hour) // for abandoned work to end
			test(t, &rig{t: t, tap: tap, request: request})
		})
	})
}

// learn makes the profile.
func (r *rig) learn() {
	r.Profile = &order.Profile{Linger: 20 * time.Millisecond}
	var samples []order.Sample
	for i := range sampleRuns {
		samples = append(samples, r.sample(order.Order{Leader: i % 2}))
	}
	var err error
	if r.Profile, err = order.NewProfile(samples); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) run(o order.Order) *order.Trace { return r.sample(o).Trace }

func (r *rig) sample(o order.Order) order.Sample {
	run := int(r.runs.Add(1))
	id, state := fmt.Sprintf("k%011d", run), &state{locks: [2]chan bool{make(chan bool, 1), make(chan bool, 1)}}
	scheduler := order.NewScheduler(order.Config{
		Order: o, Profile: r.Profile, Nodes: [2]int{0, 1}, WaitTimeout: r.WaitTimeout(),
		Exempt: func(e *tap.Exchange) bool { return r.exempt != "" && strings.Contains(e.Text(), r.exempt) },
		Start: func(node int) <-chan struct{} {
			done := make(chan struct{})
			go func() {
				defer close(done)
				r.request(&client{rig: r, conn: r.dial(node, database), state: state, node: node, run: run, id: id})
			}()
			return done
		},
	})
	r.tap.Begin(id, nil)
	r.tap.SetGate(scheduler)
	trace := scheduler.Run(r.t.Context())
	time.Sleep(100 * time.Millisecond)
	return order.Sample{Trace: trace, Recording: r.tap.End()}
}

// once returns a run of each order that has one preemption.
func (r *rig) once() (traces []*order.Trace) {
	for leader := range 2 {
		for _, c := range r.Successors(r.run(order.Order{Leader: leader})) {
			traces = append(traces, r.run(c.Order))
		}
	}
	return traces
}

// successorAt returns the first order that goes like a trace, and then holds an exchange with some text.
func (r *rig) successorAt(t *order.Trace, text string) order.Candidate {
	r.t.Helper()
	next := r.Successors(t)
	i := slices.IndexFunc(next, func(c order.Candidate) bool { return strings.Contains(c.At.Text(), text) })
	if i < 0 {
		r.t.Fatalf("no order after %s holds %q", t.Order, text)
	}
	return next[i]
}

// holdAt returns a run in which request 0 begins, and is held at an exchange with some text.
func (r *rig) holdAt(text string) *order.Trace {
	r.t.Helper()
	return r.run(r.successorAt(r.run(order.Order{}), text).Order)
}

// A state is what the database has for one run.
type state struct {
	locks [2]chan bool // each is taken by sending to it
	value atomic.Int32
}

// A client is one call of a request.
type client struct {
	*rig
	*conn
	*state
	node, run int
	id        string
}

// isSample reports whether the run is one from which the profile is made.
func (c *client) isSample() bool { return c.run <= sampleRuns }

// read reads the run's row of some tables, one after the other.
func (c *client) read(tables ...string) {
	for _, table := range tables {
		c.query(c.selectFrom(table), nil)
	}
}

func (c *client) selectFrom(table string) string {
	return fmt.Sprintf("SELECT n FROM %s WHERE id = '%s'", table, c.id)
}

func (c *client) update(table string) string {
	return fmt.Sprintf("UPDATE %s SET n = 1 WHERE id = '%s'", table, c.id)
}

// lock waits in the database for up to timeout, and reports whether it has got the lock.
func (c *client) lock(i int, timeout time.Duration) (ok bool) {
	c.query(fmt.Sprintf("SELECT pg_advisory_lock(%d, '%s')", i, c.id), func() {
		select {
		case c.locks[i] <- true:
			ok = true
		case <-time.After(timeout):
		}
	})
	return ok
}

func (c *client) unlock(i int) {
	c.query(fmt.Sprintf("SELECT pg_advisory_unlock(%d, '%s')", i, c.id), func() { <-c.locks[i] })
}

// The ways to wait for a lock.
func blocks(c *client, lock int) { c.lock(lock, time.Hour) }

func polls(pause time.Duration) func(*client, int) {
	return func(c *client, lock int) {
		for range 1000 {
			if c.lock(lock, time.Nanosecond) {
				return
			}
			time.Sleep(pause)
		}
	}
}

// A conn is a connection to a server. Its filter returns once the scheduler has let the bytes pass.
type conn struct {
	filter fault.Filter
	mu     [2]sync.Mutex // by direction, for parallel calls
}

// dial returns a connection that has logged in to PostgreSQL.
func (r *rig) dial(from, to int) *conn {
	const startup = "\x00\x00\x00\x10\x00\x03\x00\x00user\x00u\x00\x00"
	return r.open(from, to, startup, message('R', "\x00\x00\x00\x00")+ready)
}

// open returns a connection that has had one exchange.
func (r *rig) open(from, to int, request, reply string) *conn {
	open := r.tap.Open
	if from == worker {
		open = r.tap.OpenOther
	}
	past := []fault.Burst{{Direction: fault.Requests, Bytes: []byte(request)}, {Direction: fault.Replies, Bytes: []byte(reply)}}
	return &conn{filter: open(fault.Target{From: from, To: to}, nowhere{}, past)}
}

// message returns one of PostgreSQL's protocol.
func message(kind byte, body string) string {
	return string(binary.BigEndian.AppendUint32([]byte{kind}, uint32(4+len(body)))) + body
}

var ready = message('Z', "I")

func (c *conn) write(d fault.Direction, text string) {
	c.mu[d].Lock()
	defer c.mu[d].Unlock()
	c.filter(d, []byte(text))
}

func (c *conn) send(request string) { c.write(fault.Requests, request) }

// exchange sends a request, and waits for the reply. serve is the server's work, and may be nil.
func (c *conn) exchange(request, reply string, serve func()) {
	c.send(request)
	time.Sleep(transit)
	if serve != nil {
		serve()
	}
	c.write(fault.Replies, reply)
	time.Sleep(transit)
}

func (c *conn) query(sql string, serve func()) {
	c.exchange(message('Q', sql+"\x00"), message('C', "OK\x00")+ready, serve)
}

// prepared runs a statement in two exchanges.
func (c *conn) prepared(sql string) {
	sync := message('S', "")
	c.exchange(message('P', "\x00"+sql+"\x00\x00\x00")+message('D', "S\x00")+sync, message('1', "")+message('n', "")+ready, nil)
	c.exchange(message('B', "\x00\x00\x00\x00\x00\x00\x00\x00")+message('E', "\x00\x00\x00\x00\x00")+sync, message('2', "")+message('C', "OK\x00")+ready, nil)
}

// nowhere is a fault.Conn that drops what it is sent.
type nowhere struct{}

func (nowhere) ReadAhead(fault.Direction, time.Duration) []byte { return nil }
func (nowhere) Send(fault.Direction, []byte)                    {}
func (nowhere) Remember(any) any                                { return nil }
func (nowhere) Abandon()                                        {}
func (nowhere) End(bool)                                        {}
