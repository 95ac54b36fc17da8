package suite

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file adds up what some trials of the same tests have shown about each part. It runs nothing.

// evidence has a tally for each part that has begun.
type evidence struct {
	tallies   map[string]*tally
	order     []*tally
	failures  []*Failure // of all tallies, in the order of their discovery
	isVaried  bool       // another seed could have changed some trial that has met no limit
	hasRunAll bool       // on real Go, a trial of all tests has come to its end
}

// A tally is the evidence on one part.
type tally struct {
	name         string
	failures     []*Failure
	failedTrials int
	passes       []pass // the distinct ones
	calmPasses   int
	isAnnounced  bool

	shown   *attempt // its last, unless an earlier one has got further
	skipped *attempt // the first in which it has skipped itself; may be nil
	stopped *attempt // the first that a limit of this part has ended; may be nil
}

// A pass is a trial in which a part has come to its end, or to a limit, and has had no new failure of its own.
type pass struct {
	omitted int        // how many parts the trial has left out; with fewer, the part may have had what those set up
	lacked  []string   // see attempt.lackedBy
	known   []*Failure // which it has had
	isWhole bool       // its subtests have passed too
}

// tally returns that of a part, which it adds if there is none.
func (e *evidence) tally(name string) *tally {
	if e.tallies == nil {
		e.tallies = make(map[string]*tally)
	}
	if e.tallies[name] == nil {
		e.tallies[name] = &tally{name: name}
		e.order = append(e.order, e.tallies[name])
	}
	return e.tallies[name]
}

// add takes a trial. entries are the known failures, by their parts.
func (e *evidence) add(t *attempt, entries map[string][]known.Entry) {
	e.isVaried = e.isVaried || !t.Simulation.Unvaried && t.Unsupported == nil
	failed := e.addFailures(t, entries)
	for log := range t.Transcript.All() {
		own, isStopped := e.tally(log.Name), t.Unsupported != nil && t.Unsupported.Test == log.Name
		if own.shown == nil || log.Verdict != "" {
			own.shown = t
		}
		switch {
		case log.Verdict == transcript.Skip && failed[log.Name] == nil:
			if own.skipped == nil {
				own.skipped = t
			}
		case log.Verdict != "", isStopped, failed[log.Name] != nil:
			own.addEnd(t, failed[log.Name], log.Verdict == transcript.Pass)
		}
	}
	if t.Unsupported == nil && t.crash() == nil {
		e.tally("").addEnd(t, failed[""], false)
	}
	for _, f := range e.failures {
		e.weigh(f)
	}
}

// addFailures takes those of a trial, and returns them by their parts.
func (e *evidence) addFailures(t *attempt, entries map[string][]known.Entry) map[string][]*Failure {
	failed, messages, isCalm := make(map[string][]*Failure), make(map[*Failure][]string), t.isCalm()
	for _, occurred := range t.Failures {
		f := e.failureOf(t, occurred)
		if messages[f] == nil {
			failed[f.Test] = append(failed[f.Test], f)
		}
		if occurred.Log != nil {
			messages[f] = slices.Clone(occurred.Log)
		} else if len(messages[f]) < job.MaxRepeats {
			messages[f] = append(messages[f], occurred.Message)
		}
	}
	for name, all := range failed {
		e.tally(name).failedTrials++
		for _, f := range all {
			f.Evidence.InCalm = f.Evidence.InCalm || isCalm
			if len(f.Messages) < policy.SteadyTrials {
				f.Messages = append(f.Messages, slices.Compact(slices.Sorted(slices.Values(messages[f]))))
				f.recognize(known.Covering(entries, name))
			}
		}
	}
	return failed
}

// failureOf returns the Failure for one occurrence in a trial. That trial shows it from now on, if it has lacked less.
func (e *evidence) failureOf(t *attempt, occurred trial.Failure) *Failure {
	own, key, lacked := e.tally(occurred.Test), occurred.Origin()+" "+occurred.Gist(), t.lackedBy(occurred.Test)
	i := slices.IndexFunc(own.failures, func(f *Failure) bool { return f.key == key })
	if i < 0 {
		f := &Failure{Failure: occurred, Evidence: policy.Failure{Source: sourceOf(occurred)}, trial: t, key: key, lacked: lacked}
		own.failures, e.failures = append(own.failures, f), append(e.failures, f)
		return f
	}
	f := own.failures[i]
	if len(lacked) < len(f.lacked) && !f.isExplained {
		f.Failure, f.trial, f.lacked, f.seeds = occurred, t, lacked, 0
	}
	return f
}

func sourceOf(f trial.Failure) policy.Source {
	switch {
	case f.IsReal:
		return policy.RealGo
	case f.How == trial.Race, f.HasCycle, f.IsAfterEnd, f.Detail == finding.Bypass:
		return policy.Proof
	}
	return policy.Trial
}

// addEnd notes that the part has ended in a trial, with some failures of its own.
func (own *tally) addEnd(t *attempt, failures []*Failure, isWhole bool) {
	// A check that a timeout has expired during a computation fails with every seed, and passes on real Go. A stall can let it pass
	// here too, which would make it a flake.
	isRare := len(t.with) > 0
	// An entry for any flake would otherwise accept a test that always fails, but in different words.
	isUnlisted := func(f *Failure) bool { return f.Evidence.Known == policy.New || f.Entry.IsForAnyFlake() }
	if isRare || slices.ContainsFunc(failures, isUnlisted) {
		return
	}
	if t.isCalm() {
		own.calmPasses++
	}
	p := pass{len(t.omit), t.lackedBy(own.name), failures, isWhole}
	if !slices.ContainsFunc(own.passes, p.equals) {
		own.passes = append(own.passes, p)
	}
}

func (p pass) equals(q pass) bool {
	return p.omitted == q.omitted && p.isWhole == q.isWhole && slices.Equal(p.lacked, q.lacked) && slices.Equal(p.known, q.known)
}

// weigh brings the evidence on a failure up to date.
func (e *evidence) weigh(f *Failure) {
	if f.isExplained { // its trial is another by now
		return
	}
	own, passes := e.tallies[f.Test], e.passesWithout(f)
	f.Evidence.FailedTrials, f.Evidence.CalmPasses, f.Evidence.IsUnvaried = own.failedTrials, own.calmPasses, !e.isVaried
	f.Evidence.HasPassed, f.Evidence.Denial = passes != nil, ""
	lacksAsMuch := func(p pass) bool {
		return !slices.ContainsFunc(f.lacked, func(thing string) bool { return !slices.Contains(p.lacked, thing) })
	}
	if f.lacked != nil && !slices.ContainsFunc(passes, lacksAsMuch) {
		f.Evidence.Denial = subject(f.trial.likeliestDenial(f.Test))
	}
}

// passesWithout returns the passes that show that the same tests can do without a failure. If a subtest has had none, those of its
// parents count, since it may have another name with each seed.
func (e *evidence) passesWithout(f *Failure) (passes []pass) {
	own := e.tallies[f.Test]
	for _, p := range own.passes {
		if p.omitted >= len(f.trial.omit) && !slices.Contains(p.known, f) {
			passes = append(passes, p)
		}
	}
	for name := f.Test; own.passes == nil && own.skipped == nil && strings.Contains(name, "/"); {
		name = name[:strings.LastIndexByte(name, '/')]
		if parent := e.tallies[name]; parent != nil {
			passes = append(passes, slices.DeleteFunc(slices.Clone(parent.passes), func(p pass) bool { return !p.isWhole || p.omitted != len(f.trial.omit) })...)
		}
	}
	return passes
}

// hasPassed reports whether a part has passed in some trial.
func (e *evidence) hasPassed(name string) bool {
	return e.tallies[name] != nil && e.tallies[name].passes != nil
}

// isRed reports whether some part fails, whatever else may happen.
func (e *evidence) isRed() bool { return slices.ContainsFunc(e.order, (*tally).isRed) }

// isRed reports whether the part fails, whatever else may happen.
func (own *tally) isRed() bool {
	return slices.ContainsFunc(own.failures, func(f *Failure) bool { return f.Evidence.FailsAnyway() })
}

// onlySkips reports whether the part has skipped itself in all its trials.
func (own *tally) onlySkips() bool {
	return own.skipped != nil && own.passes == nil && own.failures == nil
}
