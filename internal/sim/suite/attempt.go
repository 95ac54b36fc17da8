package suite

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/transcript"
)

// An attempt is a trial that has run, with its configuration. One on real Go has only a Transcript and Failures.
type attempt struct {
	trialConfig
	trial.Result
	isAdHoc bool                        // its spec does not follow from the configuration, since shrinking has changed it
	hangsAt time.Duration               // from which on it has hung in the same place; 0 if that is not known
	logs    map[string]*transcript.Test // see logOf
}

func (t *attempt) isCalm() bool { return t.spec().Plan.Vary == nil }

// crash returns the failure that has ended the trial, or nil.
func (t *attempt) crash() *trial.Failure {
	if n := len(t.Failures); n > 0 && t.Failures[n-1].IsFatal {
		return &t.Failures[n-1]
	}
	return nil
}

// hang returns the failure of a trial whose tests have not ended, or nil.
func (t *attempt) hang() *trial.Failure {
	if i := slices.IndexFunc(t.Failures, func(f trial.Failure) bool { return f.How.IsHang() }); i >= 0 {
		return &t.Failures[i]
	}
	return nil
}

// logOf returns the log of a part; nil if that has not begun. A test that has run alone also gets what was printed before it.
func (t *attempt) logOf(name string) *transcript.Test {
	if t.logs == nil {
		t.logs = make(map[string]*transcript.Test)
		for log := range t.Transcript.All() {
			if t.logs[log.Name] != nil { // the name of a test and of an external one, or TestMain runs the tests twice
				log = t.Transcript.Find(log.Name)
			}
			t.logs[log.Name] = log
		}
		if own := t.logs[t.top]; own != nil {
			whole := *own
			whole.Acts = append(slices.DeleteFunc(slices.Clone(t.Transcript.Acts), func(a transcript.Act) bool { return a.Subtest != nil }), own.Acts...)
			t.logs[t.top] = &whole
		}
	}
	return t.logs[name]
}

// deniedTo returns what the trial has denied to a part, to its parents, or to TestMain, before that had failed.
func (t *attempt) deniedTo(name string) (denials []facts.Limit) {
	for _, l := range t.Denials {
		if transcript.Contains(l.Test, name) && !l.IsAfterFailure {
			denials = append(denials, l)
		}
	}
	return denials
}

// likeliestDenial returns the first in deniedTo that is not TestMain's, since libraries probe the machine as they start, or else the
// first. There has to be one.
func (t *attempt) likeliestDenial(name string) facts.Limit {
	denials := t.deniedTo(name)
	return denials[max(slices.IndexFunc(denials, func(l facts.Limit) bool { return l.Test != "" }), 0)]
}

// lackedBy returns the things in deniedTo, sorted, in words that are the same with each seed.
func (t *attempt) lackedBy(name string) (things []string) {
	for _, l := range t.deniedTo(name) {
		things = append(things, digits().ReplaceAllString(subject(l), "")) // a port, for example, may follow the seed
	}
	return slices.Compact(slices.Sorted(slices.Values(things)))
}

var digits = lazy.Regexp(`\d+`)

// subject returns what was denied, without who has asked for it.
func subject(l facts.Limit) string {
	thing, _ := facts.CutRequest(l.Request)
	return thing
}

func (f *Failure) occursIn(t *attempt) bool { return slices.ContainsFunc(t.Failures, f.Is) }

// failuresBefore returns those that the trial has had before one; none if it lacks that.
func (t *attempt) failuresBefore(f *Failure) []trial.Failure {
	return t.Failures[:max(slices.IndexFunc(t.Failures, f.Is), 0)]
}

// moveTo has another trial show the failure, which occurs in that.
func (f *Failure) moveTo(t *attempt) {
	i := slices.IndexFunc(t.Failures, func(other trial.Failure) bool { return f.Is(other) && other.Gist() == f.Gist() })
	if i < 0 {
		i = slices.IndexFunc(t.Failures, f.Is)
	}
	f.Failure, f.trial = t.Failures[i], t
}
