// Package transcript reads what a test has done from the output of its binary.
package transcript

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/text/lazy"
)

// Flag makes a test binary print what Parse reads: as -v does, with a mark before each line of package testing.
const Flag = "-test.v=test2json"

// A Verdict is how a test has ended; "" if it has not.
type Verdict string

// The verdicts.
const (
	Pass Verdict = "PASS"
	Fail Verdict = "FAIL"
	Skip Verdict = "SKIP"
)

// A Test is one run of a test or a subtest.
type Test struct {
	Name       string // with those of its parents
	HasBegun   bool
	IsParallel bool
	IsPaused   bool // it has called Parallel, and has not continued yet
	Verdict    Verdict
	Elapsed    time.Duration // in real time; 0 if that is not known

	Acts []Act
}

// An Act is a line of output, an attribute, or a subtest. If it was read with a [Spool], it may also be several lines: see [Act.Lines].
type Act struct {
	Line       string
	Key, Value string
	Subtest    *Test

	spooled *stretch
}

// Parse returns the transcript of the only top-level test in the output of a test binary. That test also gets what was printed
// before and after it. With the name "", the result has all top-level tests as its subtests. cutFraming is from capture.FramingOf, which knows the marks of each release of Go.
func Parse(top, output string, cutFraming func(line string) (text, framing string)) *Test {
	root := &Test{Name: top}
	tests := map[string]*Test{top: root}
	current := root
	for line := range strings.Lines(output) {
		text, framing := cutFraming(strings.TrimSuffix(line, "\n"))
		if strings.TrimSpace(text) != "" || framing == "" {
			current.Acts = append(current.Acts, Act{Line: strings.TrimPrefix(text, "    ")})
		}
		words := strings.Fields(framing) // "=== RUN TestX/sub", "--- FAIL: TestX (0.00s)"
		if len(words) < 3 {
			continue
		}
		verb, name := words[1], words[2]
		if verb == "RUN" && (top == "" || strings.HasPrefix(name, top+"/")) {
			tests[name] = &Test{Name: name}
			parent := parentOf(tests, root, name)
			parent.Acts = append(parent.Acts, Act{Subtest: tests[name]})
		}
		if tests[name] != nil {
			current = tests[name]
			current.note(verb, framing)
		}
	}
	return root
}

// ParsePackage is like [ParseJSON], for the output of a test binary that has passed or failed. cutFraming is as for [Parse].
func ParsePackage(output string, hasPassed bool, cutFraming func(line string) (text, framing string)) *Package {
	p := &Package{Verdict: Fail, HasEnded: strings.Contains(output, "\x16PASS\n") || strings.Contains(output, "\x16FAIL\n")}
	if hasPassed {
		p.Verdict = Pass
	}
	root := Parse("", output, cutFraming)
	for _, a := range root.Acts {
		if a.Subtest != nil {
			p.Tests = append(p.Tests, a.Subtest)
		}
	}
	p.Output = root.Output()
	return p
}

// parentOf returns the innermost running test that a name begins with. The name of a subtest may itself have slashes.
func parentOf(tests map[string]*Test, root *Test, name string) *Test {
	for strings.Contains(name, "/") {
		name = name[:strings.LastIndexByte(name, '/')]
		if t := tests[name]; t != nil && t.Verdict == "" {
			return t
		}
	}
	return root
}

func (t *Test) note(verb, framing string) {
	switch verb {
	case "RUN":
		t.HasBegun = true
	case "PAUSE":
		t.IsParallel, t.IsPaused = true, true
	case "CONT":
		t.IsPaused = false
	case "ATTR":
		// One space follows the name and one the key. All others belong to the value.
		_, rest, _ := strings.Cut(framing, verb)
		if parts := strings.SplitN(strings.TrimLeft(rest, " "), " ", 3); len(parts) > 1 {
			t.Acts = append(t.Acts, Act{Key: parts[1], Value: strings.Join(parts[2:], "")})
		}
	case "PASS:", "FAIL:", "SKIP:":
		t.Verdict = Verdict(strings.TrimSuffix(verb, ":"))
	}
}

// messageStart matches the first line of a message of t.Log or t.Error.
var messageStart = lazy.Regexp(`^\S.*?\.go:\d+: `)

// LastMessage returns the message of t.Log or t.Error with which the output of a test binary ends, or "". cutFraming is as for [Parse].
func LastMessage(output string, cutFraming func(line string) (text, framing string)) string {
	var tail Test
	for rest, continues := strings.TrimSuffix(output, "\n"), true; continues && rest != ""; {
		start := strings.LastIndexByte(rest, '\n') + 1
		text, _ := cutFraming(rest[start:])
		tail.Acts = append(tail.Acts, Act{Line: strings.TrimPrefix(text, "    ")})
		rest, continues = rest[:max(start-1, 0)], strings.HasPrefix(text, "        ")
	}
	slices.Reverse(tail.Acts)
	return tail.lastMessage()
}

// lastMessage returns the message with which the test's acts end, or "".
func (t *Test) lastMessage() string {
	var lines []string
	for _, a := range slices.Backward(t.Acts) {
		lines = append(lines, a.Line)
		if messageStart().MatchString(a.Line) {
			slices.Reverse(lines)
			return strings.Join(lines, "\n")
		}
		if !strings.HasPrefix(a.Line, "    ") {
			break
		}
	}
	return ""
}

// HasFailed reports whether the test has failed, or never ended.
func (t *Test) HasFailed() bool { return t.Verdict != Pass && t.Verdict != Skip }

// FirstFailure returns the innermost of the first subtests that have failed, or else t.
func (t *Test) FirstFailure() *Test {
	for _, a := range t.Acts {
		if a.Subtest != nil && a.Subtest.HasFailed() {
			return a.Subtest.FirstFailure()
		}
	}
	return t
}

// Output returns the test's own lines, without those of its subtests.
func (t *Test) Output() string {
	var text strings.Builder
	for _, a := range t.Acts {
		for line := range a.Lines() {
			text.WriteString(line + "\n")
		}
	}
	return text.String()
}

// Attr returns the value of one of the test's attributes, or "".
func (t *Test) Attr(key string) string {
	for _, a := range t.Acts {
		if a.Key == key {
			return a.Value
		}
	}
	return ""
}
