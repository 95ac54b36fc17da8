package shard

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// A Search is the sum of the shards of one test.
type Search struct {
	Package, Test string
	Begun         bool // it has a result; otherwise only a roster names it
	Shards        int  // the shards that count: a shard that ran other code contributes only its failures
	Totals        search.Totals
	Findings      []*Finding        // the best first
	Replays       map[string]Replay // by name; each with the gravest verdict of any shard

	EvidenceItems evidence.List // by all shards together
	Notes         []string      // what a reader should know
	Problems      []string      // why it does not pass, even without findings

	passed, unproven int  // numbers of shards
	hasSubsearch     bool // a subtest or spec has a result
}

// searched meets the item of a test that has a search in its source.
var searched = evidence.Search.Met("")

// A Finding is the best plan among the failures that have the same identity.
type Finding struct {
	faultplan.File
	Artifacts string // the directory; "" if the shard has kept none
	Count     int    // the number of failures with this identity
}

// Merge adds up the results of Load, by test. code returns the Fingerprint of a package in the local checkout, or "".
func Merge(in Input, code func(pkg string) string) []*Search {
	byName := make(map[[2]string]*Search)
	named := func(pkg, test string) *Search {
		name := [2]string{pkg, test}
		if byName[name] == nil {
			byName[name] = &Search{Package: pkg, Test: test, Totals: search.NewTotals(), Replays: make(map[string]Replay)}
		}
		return byName[name]
	}
	for _, r := range in.Rosters {
		for test, items := range r.EvidenceItems {
			named(r.Package, test).addEvidence(items...)
		}
	}
	for _, r := range in.Results {
		named(r.Package, r.Test).add(r, code(r.Package))
		// A test that one machine has skipped may have searched in its subtests or specs on another.
		for parent := cmp.Or(r.Suite, parentOf(r.Test)); parent != ""; parent = parentOf(parent) {
			if s := byName[[2]string{r.Package, parent}]; s != nil {
				s.hasSubsearch = true
			}
		}
	}
	all := slices.SortedFunc(maps.Values(byName), func(a, b *Search) int {
		return cmp.Or(strings.Compare(a.Package, b.Package), strings.Compare(a.Test, b.Test))
	})
	for _, s := range all {
		s.group()
		s.judge()
	}
	return all
}

// IsWithin reports whether test is parent, or one of its subtests.
func IsWithin(test, parent string) bool { return strings.HasPrefix(test+"/", parent+"/") }

// parentOf returns the parent of a subtest, and "" for a top-level test.
func parentOf(test string) string { return test[:max(strings.LastIndexByte(test, '/'), 0)] }

func (s *Search) addEvidence(items ...evidence.Item) {
	s.EvidenceItems = s.EvidenceItems.With(items...)
}

func (s *Search) add(r *Result, code string) {
	s.Begun = true
	if r.Verdict == judge.Skipped.String() && len(r.Failures) == 0 {
		s.addEvidence(Skipped(r.Reason))
	} else {
		s.addEvidence(searched)
	}
	for _, f := range r.Failures {
		found := &Finding{File: f.file, Count: 1}
		if f.Artifacts != "" {
			found.Artifacts = filepath.Join(filepath.Dir(r.Path), "..", f.Artifacts)
		}
		s.Findings = append(s.Findings, found)
	}
	switch r.Code {
	case "":
		s.Notes = append(s.Notes, r.Path+" was produced without the source code, so it may be from a different revision")
	case code:
	default:
		s.Problems = append(s.Problems, r.Path+" is from a different revision of the code, so only its failures count: merge at the commit that was searched")
		return
	}

	s.Shards++
	s.Totals.Add(r.Totals)
	for _, replay := range r.Replays {
		if old, ok := s.Replays[replay.Name]; !ok || gravity(replay) > gravity(old) {
			s.Replays[replay.Name] = replay
		}
	}
	if !r.Finished {
		s.Notes = append(s.Notes, fmt.Sprintf("%s was cut short after %v and %s", r.Path, r.Elapsed.Round(time.Second), plural.Of(r.Totals.Trials(), "trial")))
	}
	verdict := fmt.Sprintf("%s is %s: %s", r.Path, r.Verdict, excerpt.FirstLine(r.Reason))
	switch {
	case len(r.Failures) > 0:
	case r.Verdict == judge.Passed.String() && r.Totals.With(judge.Passed) > 0 && r.Totals.With(judge.Failed) == 0:
		s.passed++
	case r.Verdict == judge.Passed.String() && r.Totals.With(judge.Unknown) > 0 && r.Totals.With(judge.Failed) == 0:
		s.Notes = append(s.Notes, r.Path+" has no trial that reached a verdict")
	case r.Verdict == judge.Skipped.String():
		s.Notes = append(s.Notes, verdict)
	case r.Verdict == judge.Unknown.String() && !r.Hung: // a rare deadlock is always in the minority
		s.Notes = append(s.Notes, verdict)
		s.unproven++
	default:
		s.Problems = append(s.Problems, verdict)
	}
}

// gravity orders the verdicts on a saved plan. A shard that could not run the plan ranks lowest.
func gravity(r Replay) int {
	return slices.IndexFunc([]judge.Verdict{judge.Skipped, judge.Unknown, judge.Passed, judge.Known, judge.Unusable, judge.Failed}, r.Is)
}

// Is reports whether the replay has the verdict v.
func (r Replay) Is(v judge.Verdict) bool { return r.Verdict == v.String() }

func (r Replay) isInconclusive() bool { return r.Is(judge.Unusable) || r.Is(judge.Unknown) }

// group keeps the best finding of each identity, and at most MaxFailures findings.
func (s *Search) group() {
	all := s.Findings
	slices.SortStableFunc(all, func(a, b *Finding) int { return slices.Compare(a.rank(), b.rank()) })
	s.Findings = nil
	dropped := 0
	for _, f := range all {
		switch i := slices.IndexFunc(s.Findings, func(other *Finding) bool { return f.IsLike(other.File) }); {
		case i >= 0:
			s.Findings[i].Count++
		case len(s.Findings) < MaxFailures:
			s.Findings = append(s.Findings, f)
		default:
			dropped++
		}
	}
	if dropped > 0 {
		s.Problems = append(s.Problems, fmt.Sprintf("%d failures are left out: the limit is %d distinct failures per test", dropped, MaxFailures))
	}
}

// rank is lowest for a plan that repeats its failure, has been shrunk, and is short and quick to replay.
func (f *Finding) rank() []int {
	flaws := 0
	if f.Unshrunk {
		flaws++
	}
	if f.Repeats == "" || f.IsRare() {
		flaws += 2
	}
	return []int{flaws, len(f.Steps), f.Tries}
}

// IsLike reports whether another plan is for the same failure.
func (f *Finding) IsLike(other faultplan.File) bool {
	if f.Identity.Signature == "" {
		return f.Key() == other.Key()
	}
	return f.Identity.Covers(other.Identity) || other.Identity.Covers(f.Identity)
}

func (s *Search) judge() {
	for _, name := range slices.Sorted(maps.Keys(s.Replays)) {
		r := s.Replays[name]
		failedWithoutFinding := r.Is(judge.Failed) && s.Findings == nil
		if r.isInconclusive() || failedWithoutFinding {
			s.Problems = append(s.Problems, fmt.Sprintf("the saved plan %s could not be replayed: the shards' output says why", name))
		} else if r.Is(judge.Skipped) {
			s.addEvidence(evidence.Plan.Unmet((&corpus.Entry{Path: name}).Name(), evidence.Machine, "every shard skipped this saved plan"))
		}
	}
	if s.hasSubsearch && !s.Begun {
		s.addEvidence(searched)
	}
	if items := s.Totals.Items(); s.Findings == nil {
		s.addEvidence(items...)
	} else {
		s.addEvidence(items.OfFailedRun()...)
	}
	if s.Findings == nil && s.unproven > s.passed {
		s.Problems = append(s.Problems, fmt.Sprintf("only %d of %s passed with evidence", s.passed, plural.Of(s.Shards, "shard")))
	}
}

// HasEvidence reports whether some shard has passed with evidence.
func (s *Search) HasEvidence() bool { return s.passed > 0 }
