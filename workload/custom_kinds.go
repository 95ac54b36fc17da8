package workload

import (
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/requestkind"
	"github.com/distkit/dist/internal/failure/evidence"
)

// This file finds out whether each kind of request in a Spec can succeed.

// A pursuit is a kind of request that has never succeeded, and is tried on the healed cluster.
type pursuit struct {
	kind *requestkind.Kind
	f    oplog.Func
	// It ends when either reaches requestkind.BrokenAfter.
	calls, misses int // a miss is a search that has drawn no such request
}

// maxDraws bounds the calls of Spec.Next in one search for a request of some kind.
const maxDraws = 100

// calls returns the reads or the writes of a history.
func (g *custom[In, Out]) calls(l *oplog.Log, f oplog.Func, isFair func(*oplog.Op) bool) (calls []requestkind.Call) {
	for i := range l.Ops {
		if op := &l.Ops[i]; op.Steps[0].Func == f {
			ok := op.Outcome == oplog.OK
			calls = append(calls, requestkind.Call{In: g.request(op.Steps).in, OK: ok, Error: op.Error, Fair: !ok && isFair(op)})
		}
	}
	return calls
}

// evidenceItems returns an item for each kind of read and of write.
func (g *custom[In, Out]) evidenceItems(l *oplog.Log, isFair func(*oplog.Op) bool) (list evidence.List) {
	for _, f := range []oplog.Func{oplog.Read, oplog.Write} {
		list = list.With(requestkind.EvidenceItems(g.spec.Name+"/"+f.String(), g.calls(l, f, isFair))...)
	}
	return list
}

// pursue implements clients.Workload.Pursue.
func (g *custom[In, Out]) pursue(l *oplog.Log) (done func() bool) {
	for _, f := range []oplog.Func{oplog.Read, oplog.Write} {
		for _, kind := range requestkind.Failing(g.calls(l, f, func(*oplog.Op) bool { return false })) {
			g.pursuits = append(g.pursuits, &pursuit{kind: kind, f: f})
		}
	}
	return func() bool { return len(g.pursuits) == 0 }
}

// nextPursued returns a request of a kind that is pursued, or nil. It leaves every other turn to the usual requests, since a kind may
// need their effects.
//
// It draws new requests instead of repeating a failed one, whose ID may have to be unique. To Spec.Check, one that is drawn and dropped
// looks like one that was rejected.
func (g *custom[In, Out]) nextPursued(turn clients.Turn) (steps []oplog.Step) {
	i := slices.IndexFunc(g.pursuits, func(p *pursuit) bool {
		return p.f == oplog.Read && turn.ServesReads || p.f == oplog.Write && turn.ServesWrites && !turn.Reader
	})
	if i < 0 || turn.Rand.IntN(2) == 0 {
		return nil
	}
	p := g.pursuits[i]
	req, ok := g.drawOf(p, turn.Rand)
	if ok {
		steps = g.add(req, p.f)
		p.calls++
	} else {
		p.misses++
	}
	if max(p.calls, p.misses) == requestkind.BrokenAfter {
		g.pursuits = slices.Delete(g.pursuits, i, i+1)
	}
	return steps
}

// drawOf returns a request for a pursuit, or else one that carries a panic of Spec.Next.
func (g *custom[In, Out]) drawOf(p *pursuit, r *rand.Rand) (_ *request[In, Out], ok bool) {
	for range maxDraws {
		if req := g.draw(r, p.f); req.err != nil || p.kind.Has(req.in) {
			return req, true
		}
	}
	return nil, false
}

// succeeded ends the pursuits of the kinds of a request.
func (g *custom[In, Out]) succeeded(steps []oplog.Step) {
	g.pursuits = slices.DeleteFunc(g.pursuits, func(p *pursuit) bool { return p.f == steps[0].Func && p.kind.Has(g.request(steps).in) })
}
