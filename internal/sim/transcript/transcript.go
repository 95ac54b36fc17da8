// Package transcript reads what a test has done in another process, and acts it out on a testing.T of this one. Package testing then
// writes the output itself, so -v, -json and editors need to know nothing of that process.
package transcript

import (
	"io"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/session/capture"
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
	Verdict    Verdict

	acts []act
}

// An act is a line of output, an attribute, or a subtest.
type act struct {
	line       string
	key, value string
	subtest    *Test
}

// Parse returns the transcript of the only top-level test in the output of a test binary. That test also gets what was printed
// before and after it.
func Parse(top, output string) *Test {
	root := &Test{Name: top}
	tests := map[string]*Test{top: root}
	current := root
	for line := range strings.Lines(output) {
		text, framing := capture.CutFraming(strings.TrimSuffix(line, "\n"))
		if strings.TrimSpace(text) != "" || framing == "" {
			current.acts = append(current.acts, act{line: strings.TrimPrefix(text, "    ")})
		}
		words := strings.Fields(framing) // "=== RUN TestX/sub", "--- FAIL: TestX (0.00s)"
		if len(words) < 3 {
			continue
		}
		verb, name := words[1], words[2]
		if verb == "RUN" && strings.HasPrefix(name, top+"/") {
			tests[name] = &Test{Name: name}
			parent := parentOf(tests, root, name)
			parent.acts = append(parent.acts, act{subtest: tests[name]})
		}
		if tests[name] != nil {
			current = tests[name]
			current.note(verb, words[3:])
		}
	}
	return root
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

func (t *Test) note(verb string, rest []string) {
	switch verb {
	case "RUN":
		t.HasBegun = true
	case "PAUSE":
		t.IsParallel = true
	case "ATTR":
		if len(rest) > 0 {
			t.acts = append(t.acts, act{key: rest[0], value: strings.Join(rest[1:], " ")})
		}
	case "PASS:", "FAIL:", "SKIP:":
		t.Verdict = Verdict(strings.TrimSuffix(verb, ":"))
	}
}

// HasFailed reports whether the test has failed, or never ended.
func (t *Test) HasFailed() bool { return t.Verdict != Pass && t.Verdict != Skip }

// FirstFailure returns the innermost of the first subtests that have failed, or else t.
func (t *Test) FirstFailure() *Test {
	for _, a := range t.acts {
		if a.subtest != nil && a.subtest.HasFailed() {
			return a.subtest.FirstFailure()
		}
	}
	return t
}

// Attr returns the value of one of the test's attributes, or "".
func (t *Test) Attr(key string) string {
	for _, a := range t.acts {
		if a.key == key {
			return a.value
		}
	}
	return ""
}

// Play repeats the output, the attributes and the subtests. The verdict on the test itself is left to the caller.
func (t *Test) Play(on *testing.T) {
	for _, a := range t.acts {
		switch {
		case a.subtest != nil:
			on.Run(strings.TrimPrefix(a.subtest.Name, t.Name+"/"), a.subtest.playWithVerdict)
		case a.key != "":
			on.Attr(a.key, a.value)
		default:
			io.WriteString(on.Output(), a.line+"\n")
		}
	}
}

func (t *Test) playWithVerdict(on *testing.T) {
	t.Play(on)
	if t.HasFailed() {
		on.Fail()
	} else if t.Verdict == Skip {
		on.SkipNow()
	}
}
