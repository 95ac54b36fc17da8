package search

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// This file says what a series of trials has to exercise.

// evidenceOf returns the items of a trial.
func evidenceOf(o Outcome) evidence.List {
	items := slices.Concat(o.EvidenceItems, evidenceOfActions(o.Result), evidenceOfHits(o.Result))
	if o.Verdict != judge.Passed {
		return items.OfFailedRun()
	}
	return items
}

// evidenceOfActions returns the items for the actions of a trial. A trial that draws its steps tries each on the healed cluster too.
func evidenceOfActions(r trial.Result) (items evidence.List) {
	for _, action := range r.Space.Actions {
		items = append(items, evidence.Action.Item(action, r.Hits[faultplan.ActionKey(action)] > 0, evidence.Chance, "never called"))
	}
	for i, step := range r.Steps {
		if step.Failed != "" {
			items = append(items, evidence.Action.Unmet(r.Plan.Steps[i].Action, evidence.Always, "never succeeded, not even on the healed cluster: "+step.Failed))
		}
	}
	return items
}

// exposure is the subject of the item that says whether clients have been at work during the faults.
const exposure = "clients"

// evidenceOfHits returns the items that say whether the faults of a trial have met any work. If it has steps, only those count: the test's
// own faults may be a mere setting, such as a faster clock.
func evidenceOfHits(r trial.Result) (items evidence.List) {
	hit := func(hits int64) {
		items = append(items, evidence.Idle.Item("", hits != 0, evidence.Chance, "no fault hit anything"))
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
		items = append(items, evidence.Idle.Item(exposure, r.Exposed > 0, evidence.Chance, why))
	}
	return items
}

// maxRequired bounds the items of a search, since the kinds of a custom request may be new in each trial.
const maxRequired = 2000

// admit returns the items that there is room for. Half of it is reserved for items that are not met.
func (t *Totals) admit(items evidence.List) evidence.List {
	return slices.DeleteFunc(items, func(i evidence.Item) bool {
		capacity := maxRequired
		if i.Met {
			capacity = maxRequired / 2
		}
		full := len(t.EvidenceItems) >= capacity
		return full && i.Kind == evidence.Request.Name && !t.EvidenceItems.Has(i)
	})
}

// Items returns what a search has to exercise: the items of its trials, and those that follow from its counts.
func (t *Totals) Items() evidence.List {
	items := t.evidenceOfVerdicts()
	for kind, hits := range t.Hits {
		if hits > 0 || t.Uncounted[kind] {
			items = append(items, evidence.Hit.Met(kind))
		}
	}
	for text := range t.LeftOut {
		items = append(items, evidence.Fault.Unmet(text, evidence.Machine, "left out of some or all trials"))
	}
	passes := t.With(judge.Passed)
	if passes == 0 {
		return t.EvidenceItems.With(items...)
	}
	for assertion, held := range t.Sometimes {
		items = append(items, evidence.Assertion.Item(assertion, held, evidence.Chance, "never held"))
	}
	items = append(items, evidence.Faultless.Item("", len(t.Hits) > 0, evidence.Always, "no trial has injected a fault"))
	if passes >= UsualTrials { // so many trials do not all miss by chance
		return noChance(t.EvidenceItems.With(items...), evidence.Idle)
	}
	return t.EvidenceItems.With(items...)
}

// evidenceOfVerdicts returns an item if most trials have neither passed nor failed.
func (t *Totals) evidenceOfVerdicts() evidence.List {
	switch unknown := t.With(judge.Unknown); {
	case unknown <= t.With(judge.Passed)+t.With(judge.Known):
		return nil
	case 2*t.Excused[excuse.Undecided.Name] > unknown:
		return evidence.List{evidence.Search.Unmet("trials", evidence.Always, "most trials could not be checked")}
	}
	return evidence.List{evidence.Load.Unmet("", evidence.Chance, "most trials timed out on an overloaded machine, or lost a node to a machine problem")}
}

// noChance returns a list in which the unmet items of a kind are missing in every run.
func noChance(l evidence.List, kind *evidence.Kind) evidence.List {
	l = slices.Clone(l)
	for i := range l {
		if l[i].Kind == kind.Name && !l[i].Met {
			l[i].Cause = evidence.Always
		}
	}
	return l
}

// Due returns what the series has to exercise.
func (t *Tally) Due() evidence.List {
	switch {
	case t.goal.Tries > 0:
		return t.dueOfReplay()
	case t.Earliest.IsSimulated() && t.fruitless == t.maxFruitless(): // the same seeds would miss again
		return noChance(t.Items(), evidence.Hit)
	}
	return t.Items()
}

// dueOfReplay returns what the tries of a saved plan owe. They have to test the plan, and leave the rest to the search.
func (t *Tally) dueOfReplay() evidence.List {
	name := t.goal.Plan
	items := t.evidenceOfVerdicts()
	for _, item := range t.Items().Unmet() {
		switch {
		case item.Kind == evidence.Request.Name && item.Cause == evidence.Always, item.Kind == evidence.Idle.Name && item.Subject == exposure:
			items = append(items, item)
		case item.Kind == evidence.Idle.Name && len(t.planned) > 0:
			return evidence.List{evidence.Plan.Unmet(name+", all steps", evidence.Always, "no step of the plan hit anything")}
		}
	}
	for i, step := range t.goal.Needed {
		switch subject := fmt.Sprintf("%s, step %d", name, i+1); {
		case !t.isIdle(i) && t.planned[step.Name()] && t.Hits[step.Name()] == 0 && !t.Uncounted[step.Name()]:
			items = append(items, evidence.Plan.Unmet(subject, evidence.Chance, "it hit nothing in any try, so the plan may no longer test its failure"))
		case !t.isIdle(i):
			items = append(items, evidence.Plan.Met(subject))
		case step.IsOnMessages():
			items = append(items, evidence.Plan.Unmet(subject, evidence.Always, fmt.Sprintf("it waits for %q, and %s", step.Args.Message, t.whyIdle[i])))
		default:
			items = append(items, evidence.Plan.Unmet(subject, evidence.Chance, "no effect in any try ("+t.whyIdle[i]+"), so the plan may no longer test its failure"))
		}
	}
	return items
}
