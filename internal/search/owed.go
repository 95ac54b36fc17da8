package search

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// owedBy returns the items of a trial, with those of its actions.
func owedBy(r trial.Result) owed.List {
	items := slices.Clone(r.Owed)
	for i, step := range r.Steps {
		if action := r.Plan.Steps[i].Action; step.Failed != "" {
			items = append(items, owed.Action.Unmet("action "+action, "never succeeded, not even on the healed cluster: "+step.Failed))
		}
	}
	for _, step := range r.Plan.Steps {
		if step.Action != "" && r.Hits[step.Action] > 0 {
			items = append(items, owed.Action.Item("action "+step.Action, true, ""))
		}
	}
	for _, action := range r.Space.Actions {
		items = append(items, owed.Hit.Unmet(action, "never called")) // Items adds the hits
	}
	for _, request := range r.Simulation.Faked {
		thing, asker := facts.CutRequest(request)
		items = append(items, owed.Faked.Unmet(thing, "faked in a simulation, but asked for by "+asker))
	}
	return append(items, drawnBy(r)...)
}

// drawnBy returns the items for the roles and the lease of a trial, which are met if its steps have used them.
func drawnBy(r trial.Result) (items owed.List) {
	for _, role := range r.Space.Roles {
		used := slices.ContainsFunc(r.Plan.Steps, func(s faultplan.Step) bool { return s.Uses(role) })
		items = append(items, owed.UndrawnItem("role "+role, used))
	}
	if r.Space.HasExpiry() {
		outlasts := func(s faultplan.Step) bool { return time.Duration(s.For) > r.Space.Lease }
		items = append(items, owed.UndrawnItem("lease expiry", r.Outage > r.Space.Lease || slices.ContainsFunc(r.Plan.Steps, outlasts)))
	}
	return items
}

// maxOwed bounds the items of a search, since the kinds of a custom request may be new in each trial.
const maxOwed = 2000

// admit returns the items that there is room for. Half of it is reserved for items that are not met.
func (t *Totals) admit(items owed.List) owed.List {
	return slices.DeleteFunc(items, func(i owed.Item) bool {
		capacity := maxOwed
		if i.Met {
			capacity = maxOwed / 2
		}
		full := len(t.Owed) >= capacity
		return full && i.Kind == owed.Request.Name && !t.Owed.Has(i)
	})
}

// Items returns what a search owes: the items of its trials, and those that follow from its counts.
func (t *Totals) Items() owed.List {
	var items owed.List
	for kind, hits := range t.Hits {
		items = append(items, owed.Hit.Item(kind, hits > 0 || t.Uncounted[kind], "never hit anything"))
	}
	for assertion, held := range t.Sometimes {
		items = append(items, owed.Assertion.Item(assertion, held, "never held"))
	}
	if t.With(judge.Passed) > 0 {
		items = append(items, owed.Search.Item("trials", 2*t.With(judge.Skipped) <= t.Trials(), "most of them skipped themselves"))
	}
	for text := range t.LeftOut {
		items = append(items, owed.Fault.Unmet(text, "left out of some or all trials"))
	}
	items = t.Owed.With(items...)
	return items.With(slices.Concat(t.drawnKinds(items), idleDiskKinds(items))...)
}

// idleDiskKinds meets the Hit items of the disk faults if no node has written to its disk. That is a single gap, so accepting it
// has to be enough.
func idleDiskKinds(items owed.List) (met owed.List) {
	if !items.Unmet().Has(owed.Disk.Unmet("", "")) {
		return nil
	}
	for _, k := range fault.Kinds {
		if hit := owed.Hit.Item(k.Name, true, ""); k.Needs&fault.NeedDisk != 0 && items.Has(hit) {
			met = append(met, hit)
		}
	}
	return met
}

// drawnKinds meets the Undrawn items of the kinds that a search has tried, and of those that have a gap of their own among items.
func (t *Totals) drawnKinds(items owed.List) (met owed.List) {
	for kind, hits := range t.Hits {
		// Faults of messages owe no hits, since the nodes may send none that dist can catch. But here they do send some.
		missedMessages := fault.OnMessages(kind) && hits == 0 && len(t.Points[kind]) > 0
		if !missedMessages {
			met = append(met, owed.UndrawnItem(kind, true))
		}
	}
	for _, item := range items.Unmet() {
		if item.Kind == owed.Hit.Name {
			met = append(met, owed.UndrawnItem(item.Subject, true))
		}
	}
	return met
}

// Due returns the Items that the series owes. A replay, a single trial, and a search that a failure has ended owe fewer.
func (t *Tally) Due() owed.List {
	if t.goal.MayMiss || t.goal.Tries > 0 || t.End != nil {
		return t.Items().OutsideSearch()
	}
	if t.With(judge.Passed) == 0 || t.Earliest.Ordinary != nil { // whose faults are not counted
		return t.Items()
	}
	return t.Items().With(owed.Faultless.Item("", len(t.Hits) > 0, "no trial has injected a fault"))
}
