package scope

import (
	"flag"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/rerun"
)

// An ID identifies a test to code that has no access to its testing.TB.
type ID struct {
	Name      string // t.Name(), for messages
	Path      string // "TestX/sub", the key of its lease; differs from Name only for a spec
	Top       string // the top-level test; "" if unknown
	FuzzInput bool   // the test runs inside f.Fuzz
	Scope     *Scope // the scope named Path
}

// Identify returns the ID of t. For a spec of Ginkgo or the like, that costs a dump of all goroutines.
func Identify(t testing.TB) ID {
	path, top := nameOf(t)
	_, isT := t.(*testing.T)
	return ID{Name: t.Name(), Path: path, Top: top, FuzzInput: isT && path != top && strings.HasPrefix(top, "Fuzz"), Scope: Named(path).locate(t)}
}

// Selector returns the name for -run, and any other flags of the test binary, that run the test or spec again.
func (id ID) Selector() (test string, flags []string) {
	switch {
	case id.Path == id.Name:
		return id.Name, nil
	case flag.Lookup("ginkgo.focus") == nil:
		return id.Top, nil
	}
	// Ginkgo matches the description of the suite, a space, and the spec. By default it ends a suite after an hour.
	return id.Top, []string{"-ginkgo.focus= " + regexp.QuoteMeta(id.Name) + "$", "-ginkgo.timeout=0"}
}

// Command returns the shell command that runs the test or spec again.
func (id ID) Command() rerun.Command {
	test, flags := id.Selector()
	c := rerun.Test(test)
	c.Select = flags
	return c
}

// nameOf returns the name of the test or spec that asks for a cluster, and the name of its top-level test.
//
// Ginkgo and other frameworks pass their own testing.TB, whose name is a sentence. Such a spec counts as a subtest of the test
// that runs it: it uses that test's cluster, if there is one. A spec without a name, as in BeforeSuite, counts as that test
// itself. top is "" if several tests run at once, because the spec's test cannot be identified then.
//
// A TB that only wraps a test, such as a struct that embeds *testing.T, counts as that test.
func nameOf(t testing.TB) (name, top string) {
	name = t.Name()
	if !IsForeign(t) || isTestName(name) {
		top, _, _ = strings.Cut(name, "/")
		return name, top
	}
	tests := runningTests(string(stack.All()))
	if len(tests) != 1 {
		return name, ""
	}
	spec := strings.ReplaceAll(strings.Join(strings.Fields(name), "_"), "/", "_")
	return strings.TrimSuffix(tests[0]+"/"+spec, "/"), tests[0]
}

// isTestName reports whether package testing could have made the name. Package testing replaces all spaces in names.
func isTestName(name string) bool {
	hasPrefix := func(kind string) bool { return strings.HasPrefix(name, kind) }
	return !strings.Contains(name, " ") && slices.ContainsFunc([]string{"Test", "Benchmark", "Fuzz"}, hasPrefix)
}

// IsForeign reports whether t is neither a type of package testing nor a trial. The Errorf method of such a t may terminate the
// goroutine, as Ginkgo's does.
func IsForeign(t testing.TB) bool { return !IsStandard(t) && Of(t).trial == nil }

// IsStandard reports whether t is a *testing.T, *testing.B or *testing.F.
func IsStandard(t testing.TB) bool {
	switch t.(type) {
	case *testing.T, *testing.B, *testing.F:
		return true
	}
	return false
}

// runningTests returns the top-level tests that are running, given the stacks of all goroutines: it finds the function that
// package testing has called on each. Tests that t.Parallel has paused do not count.
func runningTests(stacks string) (tests []string) {
	for _, g := range stack.Parse(stacks) {
		runner := slices.IndexFunc(g.Frames, func(f stack.Frame) bool { return f.Function == "testing.tRunner" })
		if runner < 1 || g.Calls("testing.(*T).Parallel") {
			continue
		}
		// After Skip or Fatal, a test's frames are still there when the next test starts.
		if g.Calls("runtime.Goexit") && !g.Calls("testing.(*common).runCleanup") {
			continue
		}
		for runner > 1 && g.Frames[runner-1].IsOwn() { // dist stands in for a test that may be simulated
			runner--
		}
		called := g.Frames[runner-1].Function // kv.TestPut, kv.TestPut.func1
		if parts := strings.Split(stack.ShortName(called), "."); len(parts) > 1 && strings.HasPrefix(parts[1], "Test") && !slices.Contains(tests, parts[1]) {
			tests = append(tests, parts[1])
		}
	}
	return tests
}
