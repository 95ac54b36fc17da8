package suite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/datarace"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/ginkgo"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file asks real Go about what the simulation cannot decide. Whatever fails there is a failure, unless further runs show that it
// only lacks its predecessors.

// A realResult is what go test has made of some tests, in as many runs as their crashes have needed.
type realResult struct {
	logs     map[string]*transcript.Test // of the tests that were asked for
	failures []realFailure
}

// A realFailure is that of an innermost test, or with the name "" of the package outside its tests.
type realFailure struct {
	log        *transcript.Test
	output     string // outside the tests
	isParallel bool   // its top-level test is
}

// races returns the reports of the race detector that belong to the failure.
func (f realFailure) races() []datarace.Report {
	var text strings.Builder
	if f.log.Name == "" {
		text.WriteString(f.output)
	}
	for _, a := range f.log.Acts {
		text.WriteString(a.Line + "\n")
	}
	return datarace.Parse(text.String())
}

func (rr realResult) failure(name string) (_ realFailure, ok bool) {
	if i := slices.IndexFunc(rr.failures, func(f realFailure) bool { return f.log.Name == name }); i >= 0 {
		return rr.failures[i], true
	}
	return realFailure{}, false
}

// passes reports whether a test, or with "" the package outside its tests, has run and has not failed.
func (rr realResult) passes(name string) bool {
	if name == "" {
		return rr.failures == nil
	}
	log := rr.log(name)
	return log != nil && log.Verdict == transcript.Pass
}

// log returns that of a test that was asked for, or whose top-level test was; nil if neither has ended. A subtest that its parent has
// not run counts as skipped.
func (rr realResult) log(name string) *transcript.Test {
	top := rr.logs[transcript.Top(name)]
	if log := rr.logs[name]; log != nil || top == nil {
		return log
	}
	return cmp.Or(top.Find(name), &transcript.Test{Name: name, Verdict: transcript.Skip})
}

// failuresIn returns those of a run. A crash also ends the tests that run beside it, which have no verdict then.
func failuresIn(ran *transcript.Package) (all []realFailure) {
	if ran.Verdict != transcript.Fail || ran.IsNotBuilt {
		return nil
	}
	failed := ran.Root().Innermost(func(t *transcript.Test) bool { return t.Verdict == transcript.Fail })
	if failed == nil {
		failed = ran.Root().Innermost((*transcript.Test).IsRunning)
	}
	if failed == nil {
		failed = []*transcript.Test{{}}
	}
	for _, log := range failed {
		top := ran.Root().Find(transcript.Top(log.Name))
		all = append(all, realFailure{log, ran.Output + panicAfter(log, top), top != nil && top.IsParallel})
	}
	return all
}

// panicAfter returns the panic of a subtest, or "". go test prints that in the log of its top-level test, which may be nil.
func panicAfter(log, top *transcript.Test) (text string) {
	if top == nil || top.Name == log.Name {
		return ""
	}
	for _, a := range top.Acts {
		if a.Subtest == nil && (text != "" || strings.HasPrefix(a.Line, "panic: ")) {
			text += a.Line + "\n"
		}
	}
	return text
}

// runTests runs some tests or subtests on real Go until each has a verdict, or nothing helps.
func (r *run) runTests(ctx context.Context, p *Package, names []string, flags ...string) (realResult, error) {
	rr := realResult{logs: make(map[string]*transcript.Test)}
	for left := slices.Clone(names); len(left) > 0 && !p.IsNotBuilt; {
		ran, err := r.goTest(ctx, p, append(flags, r.runFlag(left))...)
		if err != nil {
			return rr, err
		}
		failures, root, before := failuresIn(ran), ran.Root(), len(left)
		rr.failures = append(rr.failures, failures...)
		left = slices.DeleteFunc(left, func(name string) bool {
			log := root.Find(name)
			hasCrashed := slices.ContainsFunc(failures, func(f realFailure) bool { return transcript.Contains(name, f.log.Name) })
			switch {
			case name == "":
				log = root
			case log == nil && ran.Verdict == transcript.Pass && name == transcript.Top(name): // TestMain has left it out
				log = &transcript.Test{Name: name, Verdict: transcript.Skip}
			case log == nil, log.Verdict == "" && !hasCrashed && ran.Verdict == transcript.Fail:
				return false
			}
			rr.logs[name] = log
			return true
		})
		if len(left) == before {
			return rr, r.runParents(ctx, p, left, ran, &rr, flags)
		}
	}
	return rr, nil
}

// runParents runs the top-level tests of some subtests that go test has not found, as when their names differ from run to run.
func (r *run) runParents(ctx context.Context, p *Package, subtests []string, ran *transcript.Package, rr *realResult, flags []string) error {
	if ran.Verdict != transcript.Pass {
		return nil
	}
	var tops []string
	for _, name := range subtests {
		tops = append(tops, transcript.Top(name))
	}
	whole, err := r.runTests(ctx, p, slices.Compact(tops), flags...)
	rr.failures = append(rr.failures, whole.failures...)
	maps.Copy(rr.logs, whole.logs)
	return err
}

// runReal runs all units of a package that wait for real Go. The error is the machine's trouble, or context.Canceled.
func (r *run) runReal(ctx context.Context, p *Package) error {
	if p.Limit != "" || r.Cover && !p.HasTests { // go test counts the statements of those too
		return r.runWhole(ctx, p)
	}
	var limited, constant, withNodes, hanging, shared []*Unit
	for _, t := range p.withMain() {
		for _, u := range t.Units {
			switch hang := slices.IndexFunc(u.Findings, func(f *Finding) bool { return f.IsHang && !f.IsKnown }); {
			case !u.decide().AwaitsReal:
			case u.NeedsNodes:
				withNodes = append(withNodes, u)
			case r.isReplay():
			case u.IsTogether:
				shared = append(shared, u)
			case hang >= 0:
				r.announce(p, u.Findings[hang])
				hanging = append(hanging, u)
			case u.Decision.Cause == "": // by themselves, so that they show whether they need the others
				constant = append(constant, u)
			default:
				limited = append(limited, u)
			}
		}
	}
	for _, units := range [][]*Unit{limited, constant} {
		if err := r.runUnits(ctx, p, units); err != nil {
			return err
		}
	}
	if err := r.runUnits(ctx, p, withNodes, r.countFlag()); err != nil {
		return err
	}
	for _, u := range hanging {
		if err := r.runUnits(ctx, p, []*Unit{u}, fmt.Sprint("-timeout=", r.hangTimeout(p, u))); err != nil {
			return err
		}
	}
	if shared == nil {
		return nil
	}
	rr, err := r.runTests(ctx, p, canRun(p.Tests, nil))
	for _, u := range shared {
		if u.Evidence.Real = policy.Passed; err != nil {
			u.Evidence.Real = policy.NotRun
		} else if _, hasFailed := rr.failure(u.Name); hasFailed {
			u.Evidence.Real = policy.Failed
		}
	}
	r.addFailures(p, rr.failures, "it fails on real Go, together with the other tests")
	return err
}

// hangTimeout returns the -timeout for a test that has hung. The user is not to wait ten minutes for a second opinion on a deadlock.
func (r *run) hangTimeout(p *Package, u *Unit) time.Duration {
	if !slices.ContainsFunc(u.Findings, func(f *Finding) bool { return f.IsEndless }) {
		return r.Timeout
	}
	timeout := 10 * time.Second
	if u.Evidence.Limit != "" || u.Evidence.Denial != "" { // what it has lacked may take its time
		timeout = time.Minute
	}
	for _, t := range r.predecessors(p, []string{u.Name}) {
		if t.Name != transcript.Top(u.Name) {
			timeout += 3 * (t.Length + t.Elapsed/time.Duration(max(t.Seeds, 1)))
		}
	}
	if r.Timeout > 0 {
		return min(timeout, r.Timeout)
	}
	return timeout
}

// predecessors returns the tests that some others may depend on, and those.
func (r *run) predecessors(p *Package, names []string) []*Test {
	for i, t := range slices.Backward(p.Tests) {
		isLast := slices.ContainsFunc(names, func(name string) bool { return name == "" || transcript.Top(name) == t.Name })
		if isLast && r.Shuffle == "" {
			return p.Tests[:i+1]
		}
	}
	return p.Tests
}

// canRun returns the names of those tests that are not bound to fail, to hang or to sleep for too long, apart from the units in question.
func canRun(tests []*Test, inQuestion []string) (names []string) {
	for _, t := range tests {
		isBound := slices.ContainsFunc(t.Units, func(u *Unit) bool {
			return !u.IsTogether && !slices.Contains(inQuestion, u.Name) && slices.ContainsFunc(u.Findings, func(f *Finding) bool {
				mayHang := f.IsEndless && u.Decision.AwaitsReal
				return mayHang || f.Kind == policy.TooLong || f.IsKnown && f.Kind == policy.Crash || f.IsConstant && f.Outcome == policy.Fails
			})
		})
		if !isBound {
			names = append(names, t.Name)
		}
	}
	return names
}

// runUnits gives some units their result on real Go.
func (r *run) runUnits(ctx context.Context, p *Package, units []*Unit, flags ...string) error {
	var names []string
	for _, u := range units {
		name, t := u.Name, p.testOf(u.Name)
		if u.NeedsSiblings && canRun([]*Test{t}, []string{u.Name}) != nil {
			name = t.Name
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	first, err := r.runTests(ctx, p, names, flags...)
	if err != nil && first.failures == nil {
		return err
	}
	failures, lacking, flaky := first.failures, []string(nil), []realFailure(nil)
	var withOthers realResult
	others := r.othersFor(p, names, first.failures)
	if err == nil && others != nil {
		withOthers, err = r.runTests(ctx, p, others, flags...)
		var again realResult
		if err == nil && slices.ContainsFunc(failures, func(f realFailure) bool { return withOthers.passes(f.log.Name) }) {
			again, err = r.runTests(ctx, p, names, flags...)
		}
		failures = slices.Concat(withOthers.failures, again.failures)
		for _, f := range first.failures {
			name := f.log.Name
			if _, failsAgain := again.failure(name); f.races() != nil { // which the predecessors only hide
				failures = append(failures, f)
			} else if failsAgain && withOthers.passes(name) {
				lacking = append(lacking, name)
			} else if withOthers.passes(name) && err == nil {
				flaky = append(flaky, f)
			} else {
				failures = append(failures, f)
			}
		}
		failures = slices.DeleteFunc(failures, func(f realFailure) bool { return slices.Contains(lacking, f.log.Name) })
	}
	for _, u := range units {
		u.takeReal(first.log(u.Name), slices.Concat(failures, flaky), lacking)
		if u.passedWith = names; u.Evidence.Real == policy.NeedsOthers {
			u.realLog, u.passedWith = cmp.Or(withOthers.log(u.Name), u.realLog), others
		}
		if u.realLog != nil {
			p.testOf(u.Name).Elapsed += u.realLog.Elapsed
		}
	}
	r.addFailures(p, flaky, "it is flaky on real Go: it has failed, and passed in another run; its log is above")
	r.addFailures(p, failures, "it fails on real Go; its log is above")
	return err
}

// othersFor returns the tests with which some that have failed get another chance; nil if they have had it.
func (r *run) othersFor(p *Package, ran []string, failures []realFailure) []string {
	var failed []string
	for _, f := range failures {
		if _, isKnown := p.entryOf(f); !isKnown {
			failed = append(failed, f.log.Name)
		}
		if f.isParallel && failed != nil { // so it runs after all tests that are not
			failed = append(failed, "")
		}
	}
	others := canRun(r.predecessors(p, failed), ran)
	if failed == nil || !slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(ran, name) }) {
		return nil
	}
	return others
}

// takeReal sets the unit's result on real Go, given the log of its first run, what has failed in the end, and the tests that have
// only lacked their predecessors.
func (u *Unit) takeReal(log *transcript.Test, failures []realFailure, lacking []string) {
	// What fails outside the tests may be the doing of any.
	isOwn := func(name string) bool {
		return name == "" && u.Findings != nil || name != "" && transcript.Contains(u.Name, name)
	}
	switch u.realLog = log; {
	case log == nil:
	case slices.ContainsFunc(failures, func(f realFailure) bool { return isOwn(f.log.Name) }):
		u.Evidence.Real = policy.Failed
	case slices.ContainsFunc(lacking, isOwn), slices.ContainsFunc(lacking, func(parent string) bool { return parent != "" && transcript.Contains(parent, u.Name) }):
		u.Evidence.Real = policy.NeedsOthers
	case log.HasFailed():
		u.Evidence.Real = policy.Forgiven
	case log.Verdict == transcript.Skip:
		u.Evidence.Real = policy.Skipped
	default:
		u.Evidence.Real = policy.Passed
	}
	if u.NeedsNodes && log != nil && isSimulated(log) {
		u.Evidence.Limit = ""
	}
}

// addFailures adds a finding for each failure on real Go, unless its test has one already that stands for it.
func (r *run) addFailures(p *Package, failures []realFailure, headline string) {
	for _, f := range failures {
		name, t := f.log.Name, p.testOf(f.log.Name)
		if !strings.Contains(p.Output, f.output) {
			p.Output += f.output
		}
		if slices.ContainsFunc(p.withMain(), func(other *Test) bool { return (other == t || name == "") && other.standsFor(name) }) {
			continue
		}
		u := t.unit(name)
		found := &Finding{Failure: policy.Failure{Kind: policy.OnReal}, Test: name, Log: f.log, Text: result.Text{Headline: headline}}
		switch {
		case name == "":
			found.Text.Headline = "it fails on real Go, outside its tests"
		case p.built.UsesDist && isSimulated(p.wholeLog(t, f.log)):
			found.Text.Headline = "the package's own version of dist finds a failure; its log is above"
		}
		if found.Entry, found.IsKnown = p.entryOf(f); !found.IsKnown {
			found.Entry = known.Failure{Package: p.Path, Test: name, Signature: f.identityIn(p.Dir).Signature}
			r.hasFailure.Store(r.hasFailure.Load() || !r.Accept)
		}
		u.Findings = append(u.Findings, found)
	}
}

// wholeLog returns the log of a test's run on real Go, or else that of one of its subtests.
func (p *Package) wholeLog(t *Test, part *transcript.Test) *transcript.Test {
	if log := t.unit(t.Name).realLog; log != nil {
		return log
	}
	return part
}

// standsFor reports whether a test has a finding that its failure on real Go, or that of a subtest, only repeats.
func (t *Test) standsFor(name string) bool {
	return slices.ContainsFunc(t.Units, func(u *Unit) bool {
		u.decide()
		return slices.ContainsFunc(u.Findings, func(f *Finding) bool {
			if name == "" && f.Test != "" { // as a check for leaks in TestMain
				return f.IsConstant && f.Outcome == policy.Fails && u.Evidence.Real == policy.Failed
			}
			return f.Test == name && (f.Outcome == policy.Fails || f.IsKnown && f.Kind != policy.TooLong && u.Evidence.Limit == "")
		})
	})
}

// message matches a message of t.Error or the like, or a panic.
var message = lazy.Regexp(`^(?:\s*(\S+\.go):(\d+): (.*)|(panic: .*))`)

// identityIn returns the identity of a failure in the package of some directory. Real Go does not tell which messages have failed a
// test, so it has all but those that the source shows to come from t.Log.
func (f realFailure) identityIn(dir string) finding.Identity {
	var gists, lines []string
	for _, a := range f.log.Acts {
		lines = append(lines, a.Line)
		m := message().FindStringSubmatch(a.Line)
		if m == nil {
			continue
		}
		number, _ := strconv.Atoi(m[2])
		code := source.Lines(filepath.Join(dir, m[1]))
		if isLog := number > 0 && number <= len(code) && strings.Contains(code[number-1], ".Log"); !isLog {
			gists = append(gists, finding.Gist(m[3]+m[4]))
		}
	}
	for _, spec := range ginkgo.Failures(strings.Join(lines, "\n")) {
		gists = append(gists, filepath.Base(spec.File)+" "+finding.Gist(spec.Message))
	}
	for _, r := range f.races() {
		gists = append(gists, finding.DataRace(r.Sites()).Signature)
	}
	if f.log.Name == "" {
		lines = []string{f.output}
	}
	if gists == nil { // as for an Example, or TestMain
		gists = []string{finding.Gist(strings.Join(strings.Fields(strings.Join(lines, " ")), " "))}
	}
	return finding.Identify(string(sim.OnReal), strings.Join(slices.Compact(slices.Sorted(slices.Values(gists))), "; "), nil)
}

// entryOf returns the entry that accepts a failure on real Go.
func (p *Package) entryOf(f realFailure) (_ known.Failure, ok bool) {
	return p.entryFor(f.log.Name, func() finding.Identity { return f.identityIn(p.Dir) })
}

// runWhole runs a package of which no test can be simulated here.
func (r *run) runWhole(ctx context.Context, p *Package) error {
	flags := []string{"-run=" + r.Selection.Run}
	isRefused := r.isReplay() && !p.built.UsesDist
	if isRefused { // but the user should learn if it does not compile
		flags = []string{"-exec=true"}
	} else if p.built.UsesDist {
		flags = append(flags, r.countFlag())
	}
	ran, err := r.goTest(ctx, p, flags...)
	if err != nil {
		p.IsCutOff = true
		return err
	}
	failures, root := failuresIn(ran), ran.Root()
	for _, name := range r.selected(p) {
		log := root.Find(name)
		if log == nil && !isRefused && ran.Verdict == transcript.Pass || ran.IsNotBuilt { // as go test does not list it
			continue
		}
		t := &Test{Name: name}
		u := t.unit(name)
		u.Evidence.Limit, u.NeedsNodes = p.Limit, p.built.UsesDist
		if log != nil && (log.Verdict != "" || ran.Verdict == transcript.Pass) {
			u.takeReal(log, failures, nil)
			t.Elapsed, u.passedWith = log.Elapsed, []string{""}
		}
		p.Tests = append(p.Tests, t)
	}
	r.addFailures(p, failures, "it fails on real Go; its log is above")
	return nil
}

// simulatedLine matches what every release of dist prints under -v for a test that it has simulated.
var simulatedLine = lazy.Regexp(`fingerprint [0-9a-f]{16}|^explore: .*, simulated`)

func isSimulated(t *transcript.Test) bool {
	return slices.ContainsFunc(t.Acts, func(a transcript.Act) bool {
		return a.Subtest != nil && isSimulated(a.Subtest) || simulatedLine().MatchString(a.Line)
	})
}
