package suite

import (
	"cmp"
	"slices"

	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file gives each test its verdict and its log, once all has run.

// counts reports whether a finding fails the command.
func (o *Options) counts(f *Finding) bool {
	return f.Outcome == policy.Fails || f.Outcome == policy.Warns && (o.Strict || o.isReplay())
}

func (r *run) judge(t *Test) {
	var failed []string
	isOpen := t.Name != "" && t.Seeds > 0 && !t.IsSearched && r.For == 0
	for _, u := range t.Units {
		isOpen = u.decide().AwaitsReal || isOpen
		u.dropRepeats()
		if u.realLog != nil && !u.IsTogether {
			t.graft(u.realLog)
			if u.Name == t.Name {
				t.Verdict = transcript.Pass
			}
			if u.Name == t.Name && u.Evidence.Real == policy.Skipped {
				t.Verdict = transcript.Skip
			}
		}
	}
	for _, u := range t.Units {
		for _, f := range u.Findings {
			if f.IsConstant {
				u.addSecondOpinion(f)
			}
			if f.Counts = r.counts(f); !f.Counts {
				continue
			}
			if !slices.ContainsFunc(failed, func(name string) bool { return transcript.Contains(f.Test, name) }) {
				t.graft(cmp.Or(f.Log, &transcript.Test{Name: f.Test}))
			}
			failed = append(failed, f.Test)
		}
	}
	switch {
	case failed != nil:
		t.Verdict = transcript.Fail
	case isOpen:
		t.Verdict = ""
	}
	if t.Log != nil {
		t.Log = withVerdicts(t.Log, failed)
	}
}

// addSecondOpinion says what other runs have made of a failure that every seed has had.
func (u *Unit) addSecondOpinion(f *Finding) {
	var line string
	switch real := u.Evidence.Real; {
	case f.PassesWithOthers, real == policy.NeedsOthers:
		line = "it passes after the package's other tests, so it depends on their order"
	case real == policy.Failed:
		line = "it fails on real Go too"
		if u.realLog != nil && u.realLog.HasFailed() && !f.IsHang {
			f.Log = u.realLog
		}
	case real == policy.Passed && u.IsTogether:
		line = "all tests pass together on real Go, so one that cannot be simulated may clean up in between"
	case real == policy.Passed:
		line = "it has passed once on real Go: it may rely on the date, on the time that computing takes, or on something else that differs here"
	default:
		return
	}
	f.Text.Causes = append(f.Text.Causes, line)
}

// dropRepeats keeps one of the failures that a unit has with every seed. The others usually follow from that.
func (u *Unit) dropRepeats() {
	var kept []*Finding
	for _, f := range u.Findings {
		isRepeat := func(old *Finding) bool {
			return old.IsConstant && f.IsConstant && old.Outcome == f.Outcome && !f.IsKnown
		}
		if !slices.ContainsFunc(kept, isRepeat) {
			kept = append(kept, f)
		}
	}
	u.Findings = kept
}

// graft puts the log of the test, or of one of its subtests, into the test's.
func (t *Test) graft(log *transcript.Test) {
	t.Log = cmp.Or(t.Log, &transcript.Test{Name: t.Name}).Graft(log)
}

// withVerdicts returns a log in which some tests and their parents have failed, and no others. Its parts come from different runs.
func withVerdicts(log *transcript.Test, failed []string) *transcript.Test {
	t := *log
	if slices.ContainsFunc(failed, func(name string) bool { return transcript.Contains(t.Name, name) }) {
		t.Verdict = transcript.Fail
	} else if t.Verdict != transcript.Skip {
		t.Verdict = transcript.Pass
	}
	t.Acts = slices.Clone(t.Acts)
	for i, a := range t.Acts {
		if a.Subtest != nil {
			t.Acts[i].Subtest = withVerdicts(a.Subtest, failed)
		}
	}
	return &t
}
