//go:build unix

package inside

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// A race has two nodes that make the same calls to a third.
type race struct {
	t      *testing.T
	c      *dist.Cluster
	direct []string // the addresses without links
	paths  []string // of the calls; see serveService
}

// newRace returns a race whose requests read, and end with one synced write, as a transaction does.
func newRace(t *testing.T) *race {
	c := dist.Require(t)
	direct, err := dist.CallAll(t.Context(), c, serveService, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	return &race{t, c, direct, append(slices.Repeat([]string{"read"}, job.Calls-1), "write")}
}

func (r *race) request(api, store, id string) error {
	return post("%s/calls?store=%s&id=%s&paths=%s", api, store, id, strings.Join(r.paths, ","))
}

// sweep returns the time from each check to the next, in nanoseconds.
func (r *race) sweep() (runs []float64) {
	store, last := r.c.Node(2).Addr("bench"), time.Now()
	request := func(_ context.Context, n *dist.Node, id string) error { return r.request(n.Addr("bench"), store, id) }
	explore.Interleavings(r.t, r.c, request, request, func(_ context.Context, _ string, calls []error) error {
		runs = append(runs, since(last))
		last = time.Now()
		return errors.Join(calls[0], calls[1], post("%s/read", store))
	})
	if r.t.Failed() {
		r.t.FailNow()
	}
	return runs
}

func freeOrders(t *testing.T) {
	r := newRace(t)
	ours, store := r.sweep(), r.direct[2]
	var floors []float64
	for range ours {
		start := time.Now()
		if err := errors.Join(r.request(r.direct[0], store, "id"), r.request(r.direct[1], store, "id"), post("%s/read", store)); err != nil {
			t.Fatal(err)
		}
		floors = append(floors, since(start))
	}
	emit(Sample{Ours: median(ours), Floor: median(floors)})
}

func lockedOrders(t *testing.T) {
	r := newRace(t)
	floor := r.timeSweep()
	r.paths[job.Unlocked], r.paths[len(r.paths)-1] = "lock", "unlock"
	emit(Sample{Ours: r.timeSweep(), Floor: floor})
}

// timeSweep returns nanoseconds.
func (r *race) timeSweep() float64 {
	start := time.Now()
	r.sweep()
	return since(start)
}

// ordersInProcess sweeps the calls of a race in both forms. The store is the same node.
func ordersInProcess(t *testing.T) {
	r := newRace(t)
	floor, start := r.timeSweep(), time.Now()
	service := explore.InProcess(t, func(_ context.Context, via func(string) string) (store string, _ error) { return via(r.direct[2]), nil })
	request := func(_ context.Context, store, id string) error { return callStore(store, id, r.paths) }
	service.Interleavings(t, request, request, func(_ context.Context, store, _ string, calls []error) error {
		return errors.Join(calls[0], calls[1], post("%s/read", store))
	})
	if !t.Failed() {
		emit(Sample{Ours: since(start), Floor: floor})
	}
}
