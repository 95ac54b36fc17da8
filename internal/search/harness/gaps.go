package harness

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/execute"
	"github.com/distkit/dist/internal/search/faultplan"
)

// This file says what the options of Faults have a search exercise.

// evidenceOfKinds returns an item for each kind of fault that the trial should be able to inject, and one for each that has to hit.
func (t *Trial) evidenceOfKinds(o FaultOptions, refused map[string]error) (items evidence.List) {
	for _, kind := range o.Kinds {
		isNamed := slices.Contains(o.Named, kind)
		switch err := refused[kind]; {
		case t.isOptional(kind, o):
		case err == nil:
			items = append(items, evidence.Fault.Met(kind))
			if isNamed && kind != fault.DiskReorder { // that one is an option of power failures
				items = append(items, evidence.Hit.Unmet(kind, evidence.Chance, "never hit anything")) // the search adds its hits
			}
		case isNamed || !errors.Is(err, execute.ErrNoLinks) && !errors.Is(err, fault.ErrEmbedded): // what no such cluster has is no gap
			items = append(items, evidence.Fault.Unmet(kind, t.causeOf(kind, err, o), "left out: "+reasonOf(err)))
		}
	}
	return items
}

// causeOf returns what it means for the test that a kind of fault was refused.
func (t *Trial) causeOf(kind string, refusal error, o FaultOptions) evidence.Cause {
	h := tenant.Current.Get(t.scope)
	switch {
	case errors.Is(refusal, fault.ErrUnavailable) && h != nil && h.MaySkip():
		return evidence.Allowed
	case slices.Contains(o.Named, kind):
		return evidence.Always
	}
	return evidence.Machine
}

// evidenceOfOutage returns the item for the lease that a test has stated, after the steps of a trial.
func evidenceOfOutage(lease time.Duration, space faultplan.Space, done execute.Report) evidence.Item {
	why := fmt.Sprintf("no outage has outlasted the lease of %v", lease)
	outlasts := func(s faultplan.Step) bool { return time.Duration(s.For) > lease }
	switch {
	case space.Lease == 0: // it takes virtual time
		return evidence.Outage.Unmet("", evidence.Machine, why)
	case !space.HasExpiry():
		return evidence.Outage.Unmet("", evidence.Always, why)
	}
	return evidence.Outage.Item("", done.Outage > lease || slices.ContainsFunc(done.Steps[:done.Reached], outlasts), evidence.Chance, why)
}
