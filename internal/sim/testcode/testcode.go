// Package testcode tells the code of tests, and of their mocks and frameworks, from the code under test. Go has no mark for the
// former outside test files, so it goes by the names that Go programmers use.
//
// The simulated machine calls it in any process, so it has no variable that needs to be initialized.
package testcode

import (
	"path"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
)

// Place returns the line that stands for a call of the tests, such as "kv_test.go:12", or "" if the code under test has made the
// call. frames begins with the caller, and goes outward. For a framework, it is the line that has called that, if there is one.
func Place(frames []stack.Frame) string {
	if i := slices.IndexFunc(frames, func(f stack.Frame) bool { return !isFramework(f) }); i > 0 {
		if frames[i].IsStandard() && !isInTestFile(frames[i]) { // the framework has started the goroutine
			return frames[0].Place()
		}
		return frames[i].Place()
	}
	for i, f := range frames {
		// A mock may sleep in a small function of its package. But a test file has the name of the package that it tests, too.
		if f.Package() != frames[0].Package() || i > 0 && isInTestFile(f) {
			break
		}
		if isInTestFile(f) || isMock(f) {
			return frames[0].Place()
		}
	}
	return ""
}

func isInTestFile(f stack.Frame) bool { return strings.HasSuffix(f.File, "_test.go") }

func isFramework(f stack.Frame) bool {
	return hasPrefix(f.Function, "github.com/stretchr/testify/", "github.com/onsi/gomega", "github.com/onsi/ginkgo", "github.com/bsm/gomega",
		"github.com/bsm/ginkgo", "go.uber.org/goleak", "gotest.tools/", "github.com/fortytw2/leaktest") && !isInTestFile(f)
}

// isMock reports whether a frame is in a package such as "clocktest", "testutil" or "mocks", or in a method of a type such as FakeClock.
func isMock(f stack.Frame) bool {
	name := path.Base(f.Package())
	isWord := hasSuffix(name, "latest", "contest", "attest", "protest", "fastest", "shortest", "greatest")
	if f.Package() == "testing" { // which only times the tests
		return false
	} else if hasPrefix(name, "test", "mock", "fake") || hasSuffix(name, "test", "testing", "mock", "mocks", "fake", "fakes") && !isWord {
		return true
	}
	_, receiver, _ := strings.Cut(path.Base(f.Function), ".")
	return hasPrefix(strings.TrimLeft(receiver, "(*"), "Mock", "mock", "Fake", "fake", "Stub", "stub")
}

func hasPrefix(s string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}

func hasSuffix(s string, suffixes ...string) bool {
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(s, suffix) })
}
