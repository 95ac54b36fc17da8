package transcript

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file converts between transcripts and the events of go test -json.

// An Event is a line of go test -json; see go doc cmd/test2json.
type Event struct {
	Time        time.Time `json:",omitzero"`
	Action      string
	Package     string   `json:",omitempty"`
	Test        string   `json:",omitempty"`
	Elapsed     *float64 `json:",omitempty"` // seconds
	Output      string   `json:",omitempty"`
	Key         string   `json:",omitempty"`
	Value       string   `json:",omitempty"`
	ImportPath  string   `json:",omitempty"`
	FailedBuild string   `json:",omitempty"`
}

func (e Event) elapsed() time.Duration {
	if e.Elapsed == nil {
		return 0
	}
	return time.Duration(*e.Elapsed * float64(time.Second))
}

// A Package is what go test has done with one package.
type Package struct {
	Tests      []*Test
	Output     string // of its build, and outside its tests, without go test's own conclusion
	Verdict    Verdict
	Elapsed    time.Duration
	IsNotBuilt bool
	HasEnded   bool // package testing has come to its end, and so the binary has not crashed before
	IsCached   bool
}

// Root returns a test without a name, whose subtests are those of the package.
func (p *Package) Root() *Test {
	root := &Test{Verdict: p.Verdict}
	for _, t := range p.Tests {
		root.Acts = append(root.Acts, Act{Subtest: t})
	}
	return root
}

var verdicts = map[string]Verdict{"pass": Pass, "fail": Fail, "skip": Skip}

// conclusion matches the lines with which the test binary and go test end.
var conclusion = lazy.Regexp(`^((PASS|FAIL)\n|(ok  |FAIL|\?   )\t|exit status \d+\n|coverage: |\t\S+\t\tcoverage: )`)

// ParseJSON reads what go test -json has printed for one package. Lines that are no events count as output.
func ParseJSON(output string) *Package {
	p := new(Package)
	tests := make(map[string]*Test)
	unfinished := make(map[*Test]string) // long lines come in parts
	var outside strings.Builder
	for line := range strings.Lines(output) {
		var e Event
		if json.Unmarshal([]byte(line), &e) != nil {
			e = Event{Output: line}
		}
		t := tests[e.Test]
		switch {
		case e.Action == "run":
			tests[e.Test] = p.begin(tests, e.Test)
		case t == nil && verdicts[e.Action] != "":
			p.Verdict, p.IsNotBuilt, p.Elapsed = verdicts[e.Action], e.FailedBuild != "", e.elapsed()
		case t == nil:
			p.HasEnded = p.HasEnded || e.Output == "PASS\n" || e.Output == "FAIL\n"
			p.IsCached = p.IsCached || strings.HasPrefix(e.Output, "ok  \t"+e.Package+"\t(cached)")
			if !conclusion().MatchString(e.Output) {
				outside.WriteString(e.Output)
			}
		case e.Action == "pause", e.Action == "cont":
			t.IsParallel, t.IsPaused = true, e.Action == "pause"
		case e.Action == "attr":
			t.Acts = append(t.Acts, Act{Key: e.Key, Value: e.Value})
		case verdicts[e.Action] != "":
			t.Verdict, t.Elapsed = verdicts[e.Action], e.elapsed()
		case e.Action == "output":
			text, isWhole := strings.CutSuffix(unfinished[t]+e.Output, "\n")
			if unfinished[t] = ""; !isWhole {
				unfinished[t] = text
			} else if !framingLine().MatchString(text) {
				t.Acts = append(t.Acts, Act{Line: strings.TrimPrefix(text, "    ")})
			}
		}
	}
	p.Output = outside.String()
	return p
}

// ReadJSON reads what go test -json prints for any number of packages, and passes each on as soon as it has ended. It returns the
// lines that are no events, as those with which the go command refuses its arguments.
func ReadJSON(r io.Reader, ended func(path string, p *Package)) (rest string) {
	events := make(map[string][]byte)   // by Package
	outputs := make(map[string][]byte)  // of builds, by ImportPath, such as "kv_test [kv.test]"
	failed := make(map[string][]string) // the ImportPaths that have failed, by their test binary
	for lines := bufio.NewReader(r); ; {
		line, err := lines.ReadBytes('\n')
		var e Event
		switch {
		case len(line) == 0 && err != nil:
			return rest
		case json.Unmarshal(line, &e) != nil:
			rest += string(line)
		case e.Action == "build-fail":
			_, binary, _ := strings.Cut(e.ImportPath, " [")
			failed[binary] = append(failed[binary], e.ImportPath)
		case e.Action == "build-output":
			outputs[e.ImportPath] = append(outputs[e.ImportPath], line...)
		case e.Test == "" && verdicts[e.Action] != "":
			var builds []byte
			if e.FailedBuild != "" { // which names only one, although vet may reject both the internal and the external tests
				for _, path := range slices.Compact(slices.Sorted(slices.Values(append(failed[e.Package+".test]"], e.FailedBuild)))) {
					builds = append(builds, outputs[path]...)
				}
			}
			ended(e.Package, ParseJSON(string(slices.Concat(builds, events[e.Package], line))))
			delete(events, e.Package)
		default:
			events[e.Package] = append(events[e.Package], line...)
		}
	}
}

var framingLine = lazy.Regexp(`^(=== (RUN|PAUSE|CONT|NAME|ATTR) |\s*--- (PASS|FAIL|SKIP): )`)

func (p *Package) begin(tests map[string]*Test, name string) *Test {
	t := &Test{Name: name, HasBegun: true}
	if parent := parentOf(tests, nil, name); parent != nil {
		parent.Acts = append(parent.Acts, Act{Subtest: t})
	} else {
		p.Tests = append(p.Tests, t)
	}
	return t
}

// Events returns the events of go test -json for a test, without their time and package. Their Output is that of go test -v. A test
// that has not ended counts as failed.
func (t *Test) Events() []Event {
	events := []Event{{Action: "run", Test: t.Name}, t.output("=== RUN   " + t.Name)}
	for _, a := range t.Acts {
		switch {
		case a.Subtest != nil:
			events = append(events, a.Subtest.Events()...)
		case a.Key != "":
			events = append(events, Event{Action: "attr", Test: t.Name, Key: a.Key, Value: a.Value})
		default:
			events = append(events, t.output("    "+a.Line))
		}
	}
	end := Event{Action: strings.ToLower(string(cmp.Or(t.Verdict, Fail))), Test: t.Name, Elapsed: new(t.Elapsed.Round(10 * time.Millisecond).Seconds())}
	return append(events, t.output(t.Headline()), end)
}

func (t *Test) output(line string) Event {
	return Event{Action: "output", Test: t.Name, Output: line + "\n"}
}

// Headline returns a line such as "--- FAIL: TestX (0.12s)".
func (t *Test) Headline() string {
	return fmt.Sprintf("--- %s: %s (%.2fs)", cmp.Or(t.Verdict, Fail), t.Name, t.Elapsed.Seconds())
}
