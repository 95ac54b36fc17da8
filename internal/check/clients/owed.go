package clients

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/failure/owed"
)

// This file accounts for what the clients have exercised.

// brokenAfter is the number of errors on a healed cluster after which a method that has never succeeded counts as broken.
const brokenAfter = 5

// settle reports what the workload owes, once its clients have stopped. A run that has not passed reports only what it
// has met, which counts for the rest of a search: its failure may be why it has missed the other items.
func (d *Driver) settle(passed bool) {
	d.t.Helper()
	d.settled = true
	list := append(d.owedMethods(), d.owedDials()...)
	if d.Owed != nil {
		list = append(list, d.Owed(&d.log)...)
	}
	if d.result != nil {
		list = append(list, d.result.Owed...)
	}
	if !passed {
		list = list.OfFailedRun()
	}
	account.Settle(d.t, list...)
}

func (d *Driver) owedMethods() (list owed.List) {
	healed := check.Methods(d.Name, d.log.Ops[d.healedAt:])
	for _, m := range check.Methods(d.Name, d.log.Ops) {
		why := fmt.Sprintf("never succeeded (last error: %s)", m.LastError)
		name := fmt.Sprint(d.adapterType.Load(), ".", m.Name) // another adapter of the search must not vouch for this one
		switch {
		case m.Successes > 0:
			list = append(list, owed.Request.Met(name))
		case !d.excused && slices.ContainsFunc(healed, func(h check.Method) bool { return h.Name == m.Name && h.Errors >= brokenAfter }):
			list = append(list, owed.Request.Unmet(name, owed.Always, why))
		default:
			list = append(list, owed.Request.Unmet(name, owed.Chance, why))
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
