package transcript

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file reads the events of go test -json.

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

var (
	// conclusion matches the lines with which the test binary and go test end.
	conclusion = lazy.Regexp(`^((PASS|FAIL)\n|(ok  |FAIL|\?   )\t|exit status \d+\n|coverage: |\t\S+\t\tcoverage: )`)
	// notBuilt matches that of a package that does not build. Before Go 1.24 nothing else says so, and it may be no event.
	notBuilt = lazy.Regexp(`^FAIL\t(\S+) \[(build|setup) failed\]\n`)
)

// ParseJSON reads what go test -json has printed for one package. Lines that are no events count as output.
func ParseJSON(output string) *Package {
	r := newPackageReader(nil)
	for line := range strings.Lines(output) {
		var e Event
		if json.Unmarshal([]byte(line), &e) != nil {
			e = Event{Output: line}
		}
		r.add(e)
	}
	return r.end("")
}

// ReadJSON reads what go test -json prints for any number of packages, and passes each on as soon as it has ended. It returns the
// lines that are no events, as those with which the go command refuses its arguments. The spool and running may be nil.
func ReadJSON(r io.Reader, spool *Spool, running *Running, ended func(path string, p *Package)) (rest string) {
	readers := make(map[string]*packageReader) // by Package
	outputs := make(map[string]string)         // of builds, by ImportPath, such as "kv_test [kv.test]"
	failed := make(map[string][]string)        // the ImportPaths that have failed, by their test binary
	for lines := bufio.NewReader(r); ; {
		line, err := lines.ReadBytes('\n')
		var e Event
		switch {
		case len(line) == 0 && err != nil:
			return rest
		case json.Unmarshal(line, &e) != nil:
			if m := notBuilt().FindSubmatch(line); m != nil {
				ended(string(m[1]), &Package{Verdict: Fail, IsNotBuilt: true, Output: rest})
			} else {
				rest += string(line)
			}
		case e.Action == "build-fail":
			_, binary, _ := strings.Cut(e.ImportPath, " [")
			failed[binary] = append(failed[binary], e.ImportPath)
		case e.Action == "build-output":
			outputs[e.ImportPath] += e.Output
		default:
			if readers[e.Package] == nil {
				readers[e.Package] = newPackageReader(spool)
			}
			running.add(e)
			own := readers[e.Package]
			if own.add(e); own.Verdict == "" {
				continue
			}
			builds := ""
			if e.FailedBuild != "" { // which names only one, although vet may reject both the internal and the external tests
				for _, path := range slices.Compact(slices.Sorted(slices.Values(append(failed[e.Package+".test]"], e.FailedBuild)))) {
					builds += outputs[path]
				}
			} else if own.IsNotBuilt {
				builds = rest
			}
			ended(e.Package, own.end(builds))
			delete(readers, e.Package)
		}
	}
}

// A packageReader takes the events of one package.
type packageReader struct {
	Package
	spool      *Spool
	tests      map[string]*Test
	unfinished map[*Test][]byte // long lines come in parts
	outside    strings.Builder
}

func newPackageReader(spool *Spool) *packageReader {
	return &packageReader{spool: spool, tests: make(map[string]*Test), unfinished: make(map[*Test][]byte)}
}

func (r *packageReader) add(e Event) {
	switch t := r.tests[e.Test]; {
	case e.Action == "run":
		r.tests[e.Test] = r.begin(r.tests, e.Test)
	case e.Test == "" && verdicts[e.Action] != "":
		r.Verdict, r.IsNotBuilt, r.Elapsed = verdicts[e.Action], r.IsNotBuilt || e.FailedBuild != "", e.elapsed()
	case t == nil:
		r.HasEnded = r.HasEnded || e.Output == "PASS\n" || e.Output == "FAIL\n"
		r.IsCached = r.IsCached || strings.HasPrefix(e.Output, "ok  \t"+e.Package+"\t(cached)")
		if m := notBuilt().FindStringSubmatch(e.Output); m != nil && m[1] == e.Package && r.Tests == nil {
			r.IsNotBuilt = true
		}
		if !conclusion().MatchString(e.Output) {
			r.outside.WriteString(e.Output)
		}
	case e.Action == "pause", e.Action == "cont":
		t.IsParallel, t.IsPaused = true, e.Action == "pause"
	case e.Action == "attr":
		t.Acts = append(t.Acts, Act{Key: e.Key, Value: e.Value})
	case verdicts[e.Action] != "":
		t.Verdict, t.Elapsed = verdicts[e.Action], e.elapsed()
	case e.Action == "output" && isFramingOf(t, e.Output):
		r.endLine(t)
	case e.Action == "output":
		if r.unfinished[t] = append(r.unfinished[t], e.Output...); strings.HasSuffix(e.Output, "\n") {
			r.endLine(t)
		}
	}
}

// endLine adds what a test has printed since its last line.
func (r *packageReader) endLine(t *Test) {
	if text := r.unfinished[t]; len(text) > 0 {
		r.spool.add(t, bytes.TrimPrefix(bytes.TrimSuffix(text, []byte("\n")), []byte("    ")))
	}
	delete(r.unfinished, t)
}

// end returns the package, given the output of its build.
func (r *packageReader) end(builds string) *Package {
	for t := range r.unfinished {
		r.endLine(t)
	}
	p := r.Package
	p.Output = builds + r.outside.String()
	return &p
}

// isFramingOf reports whether a line is one of package testing about a test. What only looks like one about another is the test's own.
func isFramingOf(t *Test, line string) bool {
	if line = strings.TrimLeft(line, " "); !strings.HasPrefix(line, "=== ") && !strings.HasPrefix(line, "--- ") {
		return false
	}
	words := strings.Fields(line)
	return len(words) > 2 && words[2] == t.Name && slices.Contains([]string{"RUN", "PAUSE", "CONT", "NAME", "ATTR", "PASS:", "FAIL:", "SKIP:"}, words[1])
}

func (p *Package) begin(tests map[string]*Test, name string) *Test {
	t := &Test{Name: name, HasBegun: true}
	if parent := parentOf(tests, nil, name); parent != nil {
		parent.Acts = append(parent.Acts, Act{Subtest: t})
	} else {
		p.Tests = append(p.Tests, t)
	}
	return t
}
