package pool

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/text/plural"
)

// A queue grants one cluster to requests in order of arrival: to an exclusive request alone, and to consecutive shared requests
// together.
type queue struct {
	holders []*ticket
	waiting []*ticket
}

// A ticket is a place in a queue.
type ticket struct {
	lease.Holder               // Since is when it arrived, and later when it was admitted
	turn         chan struct{} // closed when it is admitted, or turned away
}

func (q *queue) add(r *lease.Request) *ticket {
	t := &ticket{lease.Holder{Who: r.Who, Since: time.Now(), Shared: r.Shared && !r.TakesTurns()}, make(chan struct{})}
	q.waiting = append(q.waiting, t)
	q.admit()
	return t
}

func (q *queue) remove(t *ticket) {
	is := func(other *ticket) bool { return other == t }
	q.holders, q.waiting = slices.DeleteFunc(q.holders, is), slices.DeleteFunc(q.waiting, is)
	q.admit()
}

func (q *queue) admit() {
	for len(q.waiting) > 0 && q.admits(q.waiting[0].Shared) {
		t := q.waiting[0]
		q.holders, q.waiting = append(q.holders, t), q.waiting[1:]
		t.Since = time.Now()
		close(t.turn)
	}
}

// admits reports whether another request can join the current holders.
func (q *queue) admits(shared bool) bool {
	return len(q.holders) == 0 || shared && q.holders[0].Shared
}

// turnAway wakes all tickets that have not been admitted, and removes them from the queue.
func (q *queue) turnAway() {
	for _, t := range q.waiting {
		close(t.turn)
	}
	q.waiting = nil
}

func (q *queue) idle() bool { return len(q.holders)+len(q.waiting) == 0 }

// ahead describes the requests that a ticket is waiting for.
func (q *queue) ahead(t *ticket) string {
	var who []string
	for _, h := range q.holders {
		if h != t {
			who = append(who, fmt.Sprintf("%s has held it for %v", h.Who, time.Since(h.Since).Round(100*time.Millisecond)))
		}
	}
	slices.Sort(who)
	if n := slices.Index(q.waiting, t); n > 0 {
		who = append(who, fmt.Sprintf("%s before this one, first %s", plural.Either(n, "other test is", "other tests are"), q.waiting[0].Who))
	}
	return strings.Join(who, "; ")
}

// describe fills in Leases and Waiting.
func (q *queue) describe(info *lease.Info) {
	info.Leases, info.Waiting = []lease.Holder{}, nil
	for _, t := range q.holders {
		info.Leases = append(info.Leases, t.Holder)
	}
	for _, t := range q.waiting {
		info.Waiting = append(info.Waiting, t.Who)
	}
}
