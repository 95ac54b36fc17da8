// Package reaper aborts the transactions that the faults of a sweep leave open on MongoDB.
//
// Other databases roll a transaction back when its connection ends. MongoDB binds it to a session, and keeps its locks for
// transactionLifetimeLimitSeconds, a minute by default. A sweep cannot wait that long in each run, and a lower limit would also
// abort the slow transactions of live clients.
package reaper

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/distkit/dist/internal/protocol/mongo"
	"github.com/distkit/dist/internal/sys/sleep"
)

const (
	pollEvery = 100 * time.Millisecond
	timeout   = 5 * time.Second // of one visit to a server
)

// A Reaper aborts each transaction whose last connection has ended, unless its client resumes it in time. Its methods are not safe
// for concurrent use. The zero value does nothing.
type Reaper struct {
	Servers []string // addresses

	cancel  context.CancelFunc
	running sync.WaitGroup
	aborted int
	err     error
}

// Start works in the background until Stop is called or ctx ends. It leaves a transaction alone until grace has passed, and the
// transaction has been idle for that long in all.
func (r *Reaper) Start(ctx context.Context, grace time.Duration) {
	if len(r.Servers) == 0 {
		return
	}
	ctx, r.cancel = context.WithCancel(ctx)
	r.running.Go(func() {
		for pause := grace; sleep.For(ctx, pause) == nil; pause = pollEvery {
			for _, addr := range r.Servers {
				if err := r.visit(ctx, addr, grace); err != nil && ctx.Err() == nil {
					r.err = fmt.Errorf("abort the abandoned transactions of MongoDB at %s: %w", addr, err)
				}
			}
		}
	})
}

// Stop ends the work of Start, if any.
func (r *Reaper) Stop() {
	if r.cancel != nil {
		r.cancel()
	}
	r.running.Wait()
}

// Result returns how many transactions a stopped Reaper has aborted so far, and its last error.
func (r *Reaper) Result() (aborted int, err error) { return r.aborted, r.err }

func (r *Reaper) visit(ctx context.Context, addr string, grace time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	reply, err := run(conn, findAbandoned(grace))
	if err != nil {
		return err
	}
	for _, id := range mongo.UUIDs(reply, "session") {
		if _, err := run(conn, doc("killSessions", mongo.Array{doc("id", id)})); err != nil {
			return err
		}
		r.aborted++
	}
	return nil
}

// run is like mongo.Run, but also fails if the server refuses the command.
func run(conn net.Conn, command mongo.Document) ([]byte, error) {
	reply, err := mongo.Run(conn, command)
	if text := mongo.String(reply, "errmsg"); text != "" {
		return nil, errors.New(text)
	}
	return reply, err
}

// findAbandoned returns the command that lists the sessions to kill. $currentOp has an entry for each open connection, and one for
// each idle transaction, which names the connection that it has used last.
func findAbandoned(grace time.Duration) mongo.Document {
	pipeline := mongo.Array{
		doc("$currentOp", mongo.Document{{Name: "allUsers", Value: true}, {Name: "idleConnections", Value: true}}),
		doc("$group", mongo.Document{{Name: "_id", Value: "$connectionId"}, {Name: "entry", Value: doc("$push", "$$ROOT")}}),
		doc("$match", doc("entry.type", doc("$ne", "op"))),
		doc("$unwind", "$entry"),
		doc("$match", doc("entry.transaction.timeInactiveMicros", doc("$gte", grace.Microseconds()))),
		doc("$project", doc("session", "$entry.lsid.id")),
	}
	return mongo.Document{{Name: "aggregate", Value: 1}, {Name: "pipeline", Value: pipeline}, {Name: "cursor", Value: mongo.Document{}}}
}

func doc(name string, value any) mongo.Document { return mongo.Document{{Name: name, Value: value}} }
