package exchange_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// A crew is two workers, of which each may take any job.
type crew struct {
	*service
	prefers func(job int) (node int)
	able    func(node int) bool // false for a standby
	backoff time.Duration       // after an error

	jobs    int
	resting map[context.Context]time.Time // until when, by process
}

func (c *crew) request(ctx context.Context, _ *dist.Node, id string) error {
	c.do(func() { c.runs = append(c.runs, &story{id: id}) })
	c.jobs++
	for node := c.prefers(c.jobs); ctx.Err() == nil; node = 1 - node {
		o := &order{service: c.service, id: id, node: node}
		if c.do(func() { o.ctx = c.incarnations[node].ctx }); o.ctx.Err() != nil || time.Now().Before(c.resting[o.ctx]) || !c.able(node) {
			time.Sleep(10 * time.Millisecond)
		} else if idempotent(o) == nil {
			return nil
		} else {
			c.resting[o.ctx] = time.Now().Add(c.backoff)
		}
	}
	return ctx.Err()
}

//dist:nodes=2 reuse
func TestWorkers(t *testing.T) {
	c := dist.Require(t)
	inTurn := func(job int) int { return job % 2 }
	failsOver := func(job int) int { return min(job/(recorded+2), 1) }
	for name, test := range map[string]struct {
		prefers func(int) int
		backoff time.Duration
		standby bool // node-1 becomes one after the fault
		kills   bool
		want    []string
	}{
		"reconnects":        {prefers: inTurn},
		"reconnects slowly": {prefers: inTurn, backoff: 6 * time.Second, kills: true},
		"loses its share":   {prefers: failsOver, kills: true},
		"becomes a standby": {prefers: failsOver, standby: true, kills: true},
		"never reconnects":  {prefers: inTurn, backoff: time.Hour, kills: true, want: []string{"node-2 has stopped working"}},
	} {
		simulate(t, c, name, nil, func(t *testing.T, s *service) {
			w := &crew{service: s, prefers: test.prefers, backoff: test.backoff, resting: make(map[context.Context]time.Time)}
			w.able = func(node int) bool { return !test.standby || node == 1 || len(w.resting) == 0 }
			s.Requests[0] = s.group.Bind(w.request)
			lives := s.incarnations
			r := s.sweep()
			r.wantFailures(test.want...)
			if killed := lives[0].ctx.Err() != nil || lives[1].ctx.Err() != nil; killed != test.kills {
				t.Errorf("a node was killed: %v", killed)
			}
			if test.standby {
				r.wantSummary("node-1, which cannot serve alone")
			}
		})
	}
}

// The job is done when the request returns, and is done again if the broker misses its acknowledgment.
//
//dist:nodes=2 reuse
func TestRedelivery(t *testing.T) {
	c := dist.Require(t)
	const lease = 10 * time.Second
	for command, want := range map[string][]string{"SET": nil, "ADD": {"exchange 3 (ACK <id>)"}} {
		var accepted sync.Map // ids
		simulate(t, c, command, func(o *order) error {
			if _, again := accepted.LoadOrStore(o.id, true); again {
				return nil
			}
			o.query(command)
			if _, err := o.query("ACK"); err != nil {
				time.AfterFunc(lease, func() { sends(command, "ACK")(o) })
			}
			return nil
		}, func(t *testing.T, s *service) {
			s.Ways, s.Lease, s.Except = []tap.Way{tap.LostRequest}, lease, []string{command}
			s.sweep().wantFailures(want...)
		})
	}
	for name, test := range map[string]struct {
		lease, redelivery time.Duration
		gap               string
	}{
		"no lease":              {redelivery: lease, gap: "redelivery"},
		"a lease":               {lease: lease, redelivery: lease},
		"a broker that is slow": {redelivery: time.Second},
	} {
		simulate(t, c, name, func(o *order) error {
			const xack = "*2\r\n$4\r\nXACK\r\n$13\r\n" // and the id, between a space and a line break
			ack := func() error {
				return o.exchange(o.ctx, fault.Target{From: o.node, To: database}, xack, o.id+"\r", func() {})
			}
			if err := idempotent(o); err != nil {
				return err
			}
			if ack() != nil {
				time.AfterFunc(test.redelivery, func() { ack() })
			}
			return nil
		}, func(t *testing.T, s *service) {
			s.Ways, s.Lease = []tap.Way{tap.LostRequest}, test.lease
			s.sweep().wantPassOr(test.gap)
		})
	}
}

//dist:nodes=2 reuse
func TestRetryOnTheSameNode(t *testing.T) {
	var seen [2]sync.Map
	simulate(t, dist.Require(t), "remembers too early", func(o *order) error {
		if _, again := seen[o.node].LoadOrStore(o.id, true); again {
			return nil
		}
		return idempotent(o)
	}, func(t *testing.T, s *service) {
		s.Ways = []tap.Way{tap.LostRequest}
		s.sweep().wantFailures("call 2 to node-1: ok")
	})
}

//dist:nodes=2 reuse
func TestBeforeAndExcept(t *testing.T) {
	c := dist.Require(t)
	simulate(t, c, "the step is not broken", sends("GET"), func(t *testing.T, s *service) {
		s.Before = func(ctx context.Context, member int, id string) error {
			s.do(func() { s.runs = append(s.runs, &story{id: id}) })
			return blind(&order{service: s, ctx: ctx, id: id, node: member})
		}
		s.sweep().wantFailures()
		s.wantBroken("ORDER GET")
	})
	simulate(t, c, "the step fails", idempotent, func(t *testing.T, s *service) {
		s.Before = func(context.Context, int, string) error { return errors.New("wrong password") }
		s.sweep().wantError(finding.Unusable, "in run 1: the function given to Before: wrong password")
	})
	simulate(t, c, "one is left out", sends("LOG", "SET"), func(t *testing.T, s *service) {
		s.Except = []string{"LOG"}
		r := s.sweep()
		r.wantFailures()
		r.wantSummary(passLine + ": 2 exchanges broken")
		s.wantBroken("ORDER SET")
	})
	simulate(t, c, "all are left out", idempotent, func(t *testing.T, s *service) {
		s.Except = []string{"<id>"}
		s.sweep().wantError(finding.Unknown, "no exchange was broken")
	})
}
