package search

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// This file says what a series of trials has to exercise.

// owedBy returns the items of a trial.
func owedBy(o Outcome) owed.List {
	items := slices.Concat(o.Owed, owedActions(o.Result), owedHits(o.Result))
	if o.Verdict != judge.Passed {
		return items.OfFailedRun()
	}
	return items
}

// owedActions returns the items for the actions of a trial. A trial that draws its steps tries each on the healed cluster too.
func owedActions(r trial.Result) (items owed.List) {
	for _, action := range r.Space.Actions {
		items = append(items, owed.Action.Item(action, r.Hits[faultplan.ActionKey(action)] > 0, owed.Chance, "never called"))
	}
	for i, step := range r.Steps {
		if step.Failed != "" {
			items = append(items, owed.Action.Unmet(r.Plan.Steps[i].Action, owed.Always, "never succeeded, not even on the healed cluster: "+step.Failed))
		}
	}
	return items
}

// exposure is the subject of the item that says whether clients have been at work during the faults.
const exposure = "clients"

// owedHits returns the items that say whether the faults of a trial have met any work. If it has steps, only those count: the test's
// own faults may be a mere setting, such as a faster clock.
func owedHits(r trial.Result) (items owed.List) {
	hit := func(hits int64) {
		items = append(items, owed.Idle.Item("", hits != 0, owed.Chance, "no fault hit anything"))
	}
	for _, step := range r.Plan.Steps {
		if step.Kind != faultplan.Wait {
			hit(r.Hits[step.Name()])
		}
	}
	if items == nil {
		for _, hits := range r.Hits {
			hit(hits)
		}
	} else if r.Operations > 0 {
		const why = "no operation ran during the faults: start the workload before Faults, and call Check after it"
		items = append(items, owed.Idle.Item(exposure, r.Exposed > 0, owed.Chance, why))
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
	items := t.owedVerdicts()
	for kind, hits := range t.Hits {
		if hits > 0 || t.Uncounted[kind] {
			items = append(items, owed.Hit.Met(kind))
		}
	}
	for text := range t.LeftOut {
		items = append(items, owed.Fault.Unmet(text, owed.Machine, "left out of some or all trials"))
	}
	passes := t.With(judge.Passed)
	if passes == 0 {
		return t.Owed.With(items...)
	}
	for assertion, held := range t.Sometimes {
		items = append(items, owed.Assertion.Item(assertion, held, owed.Chance, "never held"))
	}
	items = append(items, owed.Faultless.Item("", len(t.Hits) > 0, owed.Always, "no trial has injected a fault"))
	if passes >= UsualTrials { // so many trials do not all miss by chance
		return noChance(t.Owed.With(items...), owed.Idle)
	}
	return t.Owed.With(items...)
}

// owedVerdicts returns an item if most trials have neither passed nor failed.
func (t *Totals) owedVerdicts() owed.List {
	switch unknown := t.With(judge.Unknown); {
	case unknown <= t.With(judge.Passed)+t.With(judge.Known):
		return nil
	case 2*t.Excused[excuse.Undecided.Name] > unknown:
		return owed.List{owed.Search.Unmet("trials", owed.Always, "most trials could not be checked")}
	}
	return owed.List{owed.Load.Unmet("", owed.Chance, "most trials timed out on an overloaded machine, or lost a node to it")}
}

// noChance returns a list in which the unmet items of a kind are missing in every run.
func noChance(l owed.List, kind *owed.Kind) owed.List {
	l = slices.Clone(l)
	for i := range l {
		if l[i].Kind == kind.Name && !l[i].Met {
			l[i].Cause = owed.Always
		}
	}
	return l
}

// Due returns what the series owes.
func (t *Tally) Due() owed.List {
	switch {
	case t.goal.Tries > 0:
		return t.dueOfReplay()
	case t.Earliest.IsSimulated() && t.fruitless == t.patience(): // the same seeds would miss again
		return noChance(t.Items(), owed.Hit)
	}
	return t.Items()
}

// dueOfReplay returns what the tries of a saved plan owe. They have to test the plan, and leave the rest to the search.
func (t *Tally) dueOfReplay() owed.List {
	name := t.goal.Plan
	items := t.owedVerdicts()
	for _, item := range t.Items().Unmet() {
		switch {
		case item.Kind == owed.Request.Name && item.Cause == owed.Always, item.Kind == owed.Idle.Name && item.Subject == exposure:
			items = append(items, item)
		case item.Kind == owed.Idle.Name && len(t.planned) > 0:
			return owed.List{owed.Plan.Unmet(name+", all steps", owed.Always, "no step of the plan hit anything")}
		}
	}
	for i, step := range t.goal.Needed {
		switch subject := fmt.Sprintf("%s, step %d", name, i+1); {
		case !t.isIdle(i) && t.planned[step.Name()] && t.Hits[step.Name()] == 0 && !t.Uncounted[step.Name()]:
			items = append(items, owed.Plan.Unmet(subject, owed.Chance, "it hit nothing in any try, so the plan may no longer test its failure"))
		case !t.isIdle(i):
			items = append(items, owed.Plan.Met(subject))
		case step.IsOnMessages():
			items = append(items, owed.Plan.Unmet(subject, owed.Always, fmt.Sprintf("it waits for %q, and %s", step.Args.Message, t.whyIdle[i])))
		default:
			items = append(items, owed.Plan.Unmet(subject, owed.Chance, "no effect in any try ("+t.whyIdle[i]+"), so the plan may no longer test its failure"))
		}
	}
	return items
}
