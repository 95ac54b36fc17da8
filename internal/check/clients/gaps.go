package clients

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/sys/load"
)

// This file accounts for what the clients have exercised.

// brokenAfter is the number of fair calls after which a method that has never succeeded counts as broken.
const brokenAfter = 5

// A proof says which operations have had every chance to succeed.
type proof struct {
	began   time.Duration       // when the healed cluster had served a write and a read
	served  map[string]*service // what each node has done since healing; nil unless the cluster has recovered
	starved bool                // the machine was overloaded meanwhile
}

// isFair reports whether a failure of op is the fault of the request: no fault, election, follower or busy machine explains it.
func (p proof) isFair(op *oplog.Op) bool {
	s := p.served[op.Node]
	if s == nil || op.Call < p.began || !s.serves(slices.ContainsFunc(op.Steps, oplog.Step.Writes)) {
		return false
	}
	return !p.starved || allAnswers([]string{op.Error})
}

// prove lets the clients run on a cluster that serves again, until cond holds and each kind of request has either succeeded or had
// its fair calls: faults may have hit every call of a rare one. It waits for at most WaitTimeout.
func (d *Driver) prove(cond func() bool) {
	pursued := func() bool { return true }
	d.mu.Lock()
	d.proof.began = time.Since(d.began)
	if d.Pursue != nil {
		pursued = d.Pursue(&d.log)
	}
	d.mu.Unlock()
	watch, began := d.scope.Measure(d.WaitTimeout()), time.Now()
	defer watch.Stop()
	allWork := func() bool { return d.tried&^callKind(d.worked.Load()) == 0 }
	isProven := d.Within(d.WaitTimeout(), func() bool { return allWork() && pursued() && cond() })
	// A request that fails at once needs no measurement, and one that times out takes long enough for it.
	tookLong := !isProven || time.Since(began) >= d.Timeout
	d.proof.starved = tookLong && watch.Judge(time.Since(began)) == load.Starved
}

// settle reports what the workload had to exercise, once its clients have stopped. A run that has not passed reports only what it
// has met, which counts for the rest of a search: its failure may be why it has missed the other items.
func (d *Driver) settle(passed bool) {
	d.t.Helper()
	d.settled = true
	list := append(d.evidenceOfMethods(), d.evidenceOfDials()...)
	if d.EvidenceItems != nil {
		list = append(list, d.EvidenceItems(&d.log, d.proof.isFair)...)
	}
	if d.result != nil {
		list = append(list, d.result.EvidenceItems...)
	}
	if !passed {
		list = list.OfFailedRun()
	}
	account.Settle(d.t, list...)
}

func (d *Driver) evidenceOfMethods() (list evidence.List) {
	var fair []oplog.Op
	for i := range d.log.Ops {
		if op := &d.log.Ops[i]; op.Outcome != oplog.OK && d.proof.isFair(op) {
			fair = append(fair, *op)
		}
	}
	healed := check.Methods(d.Name, fair)
	for _, m := range check.Methods(d.Name, d.log.Ops) {
		why := fmt.Sprintf("never succeeded (last error: %s)", m.LastError)
		name := fmt.Sprint(d.adapterType.Load(), ".", m.Name) // another adapter of the search must not vouch for this one
		switch {
		case m.Successes > 0:
			list = append(list, evidence.Request.Met(name))
		case slices.ContainsFunc(healed, func(h check.Method) bool { return h.Name == m.Name && h.Errors >= brokenAfter }):
			list = append(list, evidence.Request.Unmet(name, evidence.Always, why))
		default:
			list = append(list, evidence.Request.Unmet(name, evidence.Chance, why))
		}
	}
	return list
}

// unproven returns a line for each method that has never succeeded, each preceded by a newline. d.mu is held.
func (d *Driver) unproven() (lines string) {
	for _, m := range check.Methods(d.Name, d.log.Ops) {
		if m.Successes == 0 && !m.Secondary {
			lines += fmt.Sprintf("\n  not checked: %s never succeeded", m.Name)
		}
	}
	return lines
}
