package suite

import (
	"slices"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/transcript"
)

// A trial is a process that has run some tests. One on real Go has only a Log and Failures.
type trial struct {
	recipe
	sim.PlainRun
	logs map[string]*transcript.Test // see logOf
}

func (t *trial) isCalm() bool { return t.plan().Plan.Vary == nil }

// crash returns the failure that has ended the trial, or nil.
func (t *trial) crash() *sim.Failure {
	if n := len(t.Failures); n > 0 && t.Failures[n-1].IsFatal {
		return &t.Failures[n-1]
	}
	return nil
}

// logOf returns the log of a part; nil if that has not begun. A test that has run alone also gets what was printed before it.
func (t *trial) logOf(name string) *transcript.Test {
	if t.logs == nil {
		t.logs = make(map[string]*transcript.Test)
		for log := range t.Log.All() {
			if t.logs[log.Name] != nil { // the name of a test and of an external one, or TestMain runs the tests twice
				log = t.Log.Find(log.Name)
			}
			t.logs[log.Name] = log
		}
		if own := t.logs[t.top]; own != nil {
			whole := *own
			whole.Acts = append(slices.DeleteFunc(slices.Clone(t.Log.Acts), func(a transcript.Act) bool { return a.Subtest != nil }), own.Acts...)
			t.logs[t.top] = &whole
		}
	}
	return t.logs[name]
}

// deniedTo returns what the trial has denied to a part, to its parents, or to TestMain, before that had failed.
func (t *trial) deniedTo(name string) (denials []job.Limit) {
	for _, l := range t.Limits {
		if transcript.Contains(l.Test, name) && !l.IsAfterFailure {
			denials = append(denials, l)
		}
	}
	return denials
}

// likeliestDenial returns the first in deniedTo that is not TestMain's, since libraries probe the machine as they start, or else the
// first. There has to be one.
func (t *trial) likeliestDenial(name string) job.Limit {
	denials := t.deniedTo(name)
	return denials[max(slices.IndexFunc(denials, func(l job.Limit) bool { return l.Test != "" }), 0)]
}

// lackedBy returns the things in deniedTo, sorted, in words that are the same with each seed.
func (t *trial) lackedBy(name string) (things []string) {
	for _, l := range t.deniedTo(name) {
		things = append(things, digits().ReplaceAllString(subject(l), "")) // a port, for example, may follow the seed
	}
	return slices.Compact(slices.Sorted(slices.Values(things)))
}

var digits = lazy.Regexp(`\d+`)

// subject returns what was denied, without who has asked for it.
func subject(l job.Limit) string {
	thing, _ := facts.CutRequest(l.Request)
	return thing
}

func (f *Failure) occursIn(t *trial) bool { return slices.ContainsFunc(t.Failures, f.Is) }

// moveTo has another trial show the failure, which occurs in that.
func (f *Failure) moveTo(t *trial) {
	i := slices.IndexFunc(t.Failures, func(other sim.Failure) bool { return f.Is(other) && other.Gist() == f.Gist() })
	if i < 0 {
		i = slices.IndexFunc(t.Failures, f.Is)
	}
	f.Failure, f.trial = t.Failures[i], t
}
