package leaselog

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/manager"
)

// EnvReport names the directory in which test binaries leave a Report each, for
// whoever runs them (dist test). It is read before the tests run, where Go's
// test cache takes no note of it.
const EnvReport = "DIST_REPORT"

// EventsFile is the file in that directory to which test binaries append an
// Event a line while they run, if it is there.
const EventsFile = "events"

// An Event is a step on the way to a Report, as it happens, for dist test to show
// meanwhile: also where nothing is recorded (package events), or not yet.
type Event struct {
	PID     int    `json:"pid"` // of the test binary
	Package string `json:"package"`
	Kind    string `json:"kind"`             // begin | want | wait | leased | refused | released | end
	Test    string `json:"test,omitempty"`   // but for begin and end
	Nodes   int    `json:"nodes,omitempty"`  // of a lease
	Reused  bool   `json:"reused,omitempty"` // the lease's nodes had served another
	Reason  string `json:"reason,omitempty"` // for wait and refused
}

// A Report is what one test binary did with clusters.
type Report struct {
	Package string          `json:"package"`
	Ended   bool            `json:"ended"` // the tests came to their end; until then there is nothing else in it
	Tests   []TestReport    `json:"tests"`
	Stats   manager.Stats   `json:"stats"`
	Waits   []time.Duration `json:"waits"` // nanoseconds each lease waited for its cluster

	// Idle says, by test, which of its faults have hit nothing.
	Idle map[string]string `json:"idle_faults,omitempty"`

	// Gaps has, by test, the lines that say what it has not covered.
	Gaps map[string][]string `json:"gaps,omitempty"`

	// Lost are those whose coverage is lost.
	Lost []LostCoverage `json:"lost_coverage,omitempty"`

	// Failures are the tests with clusters that have failed.
	Failures []TestFailure `json:"failures,omitempty"`

	// Artifacts is the directory with what is kept of the run; "" if nothing is.
	Artifacts string `json:"artifacts,omitempty"`
}

// Parse returns the report in the contents of its file. It is empty if the test binary has not got as far as writing one.
func Parse(text []byte) (r Report) {
	json.Unmarshal(text, &r)
	return r
}

// A LostCoverage is what a process has not written.
type LostCoverage struct {
	Test string `json:"test"`
	Text string `json:"text"` // whose, and why, in a line
}

// A TestFailure is what went wrong first in a test. At is empty if dist found the problem at the
// test's end, and both are if nobody knows: with -v in a release of Go that dist cannot listen to.
type TestFailure struct {
	Test string `json:"test"`
	At   string `json:"at,omitempty"` // file:line
	Text string `json:"text,omitempty"`
}

// A TestReport is one requirement of one test, and what became of it.
type TestReport struct {
	Test    string        `json:"test"`
	Outcome string        `json:"outcome"` // leased | skipped | failed
	Nodes   int           `json:"nodes,omitempty"`
	Reused  bool          `json:"reused,omitempty"`
	Wait    time.Duration `json:"wait,omitempty"` // nanoseconds
	Reason  string        `json:"reason"`
	Tried   []string      `json:"tried,omitempty"` // starts that failed before, and why
	Code    string        `json:"code,omitempty"`  // of the diagnosis

	// Simulated says that the test ran in a simulation.
	Simulated bool `json:"simulated,omitempty"`

	// Whole, whatever the test itself has said: there it is told once for all.
	Diagnosis *diagnostics.Diagnosis `json:"diagnosis,omitempty"`
}

// A Writer collects a Report. A nil Writer collects nothing.
type Writer struct {
	name string // of the file, less .json; "": none can be written
	mu   sync.Mutex
	r    Report

	events *os.File // nil if nobody watches
}

// ReportAlone leaves a report with the gaps of one test, in a binary that needs no cluster and so has called no Open.
func ReportAlone(test string, gaps []string) {
	dir := os.Getenv(EnvReport)
	if dir == "" {
		return
	}
	r := Writer{r: Report{Ended: true, Gaps: map[string][]string{test: gaps}}}
	if info, ok := debug.ReadBuildInfo(); ok {
		r.r.Package = strings.TrimSuffix(info.Path, ".test")
	}
	r.create(dir)
}

// create writes the report to a new file. An error must not fail the tests.
func (r *Writer) create(dir string) {
	if f, err := os.CreateTemp(dir, "report-"); err == nil {
		f.Close()
		r.name = f.Name()
		r.write()
	}
}

// Open leaves a first report at once, so that a binary that crashes can be
// told from one that was never run.
func Open(plans []requirement.Plan) *Writer {
	dir, ok := os.LookupEnv(EnvReport)
	if !ok || dir == "" {
		return nil
	}
	os.Unsetenv(EnvReport) // a nested go test is not part of this run
	r := new(Writer)
	if len(plans) > 0 {
		r.r.Package = plans[0].Package
	}
	r.create(dir)
	// Not made here: that it is there says that somebody reads it.
	if f, err := os.OpenFile(filepath.Join(dir, EventsFile), os.O_WRONLY|os.O_APPEND, 0); err == nil {
		r.events = f
	}
	r.event(Event{Kind: "begin"})
	return r
}

// event tells whoever watches. A line is written at once, so that those of
// several binaries do not mix.
func (r *Writer) event(e Event) {
	if r == nil || r.events == nil {
		return
	}
	e.PID, e.Package = os.Getpid(), r.r.Package
	if b, err := json.Marshal(e); err == nil {
		r.events.Write(append(b, '\n'))
	}
}

// Wants is told before a test waits for its cluster.
func (r *Writer) Wants(test string) { r.event(Event{Kind: "want", Test: test}) }

// Waits is told why a test has to wait.
func (r *Writer) Waits(test, reason string) {
	r.event(Event{Kind: "wait", Test: test, Reason: reason})
}

// Released is told when a lease has ended.
func (r *Writer) Released(test string) { r.event(Event{Kind: "released", Test: test}) }

func (r *Writer) add(t TestReport) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r.Tests = append(r.r.Tests, t)
	if t.Outcome == "leased" {
		r.event(Event{Kind: "leased", Test: t.Test, Nodes: t.Nodes, Reused: t.Reused})
	} else {
		r.event(Event{Kind: "refused", Test: t.Test, Reason: t.Reason})
	}
}

// Leased records that a test has got its cluster.
func (r *Writer) Leased(h *manager.Lease) {
	var tried []string
	for _, t := range h.Tried {
		tried = append(tried, t.String())
	}
	r.add(TestReport{Test: h.Test(), Outcome: "leased", Nodes: h.Size(), Reused: h.Reused(), Wait: h.Wait, Reason: h.Decision.Reason, Tried: tried})
}

// Simulated adds the report of a simulated test binary, which has run one test. If that report has not ended, the test counts as having
// had one cluster.
func (r *Writer) Simulated(test string, from Report) {
	if r == nil {
		return
	}
	if !from.Ended {
		from.Tests = []TestReport{{Test: test, Outcome: "leased"}}
	}
	for _, t := range from.Tests {
		t.Simulated = true
		r.add(t)
		r.Released(t.Test)
	}
	for test, text := range from.Idle {
		r.Idle(test, text)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r.Failures = append(r.r.Failures, from.Failures...)
	r.r.Artifacts = cmp.Or(r.r.Artifacts, from.Artifacts)
}

// Skipped records that a test is skipped for want of a cluster.
func (r *Writer) Skipped(test string, u *manager.Unavailable) {
	r.add(TestReport{Test: test, Outcome: "skipped", Reason: u.Decision.Reason, Code: string(u.Diagnosis.Code), Diagnosis: u.Diagnosis})
}

// Unable records that a test is skipped because the machine cannot inject its faults.
func (r *Writer) Unable(test, reason string) {
	r.add(TestReport{Test: test, Outcome: "skipped", Reason: reason})
}

// Refused records that a test fails for want of a cluster.
func (r *Writer) Refused(test string, err error) {
	t := TestReport{Test: test, Outcome: "failed", Reason: err.Error()}
	if d, ok := errors.AsType[*diagnostics.Diagnosis](err); ok {
		t.Diagnosis, t.Code = d, string(d.Code)
	}
	if u, ok := err.(*manager.Unavailable); ok {
		t.Reason = u.Decision.Reason
	}
	r.add(t)
}

// Fails is told that a test has failed, and what it has said.
func (r *Writer) Fails(test string, words []events.Event) {
	if r == nil {
		return
	}
	f := TestFailure{Test: test}
	for _, e := range words {
		if e.Decisive || e.Outcome == events.Failed && f.Text == "" {
			f.At, f.Text = e.File, e.Text
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r.Failures = append(r.r.Failures, f)
}

// Idle is told which faults of a test have hit nothing.
func (r *Writer) Idle(test, text string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.r.Idle == nil {
		r.r.Idle = make(map[string]string)
	}
	r.r.Idle[test] = text
}

// NotCovered records the gaps of a test, each once, however often the test runs.
func (r *Writer) NotCovered(test string, lines []string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.r.Gaps == nil {
		r.r.Gaps = make(map[string][]string)
	}
	all := append(r.r.Gaps[test], lines...)
	slices.Sort(all)
	r.r.Gaps[test] = slices.Compact(all)
}

// Lost is told whose coverage is lost at the end of a test.
func (r *Writer) Lost(test string, texts []string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, text := range texts {
		r.r.Lost = append(r.r.Lost, LostCoverage{test, text})
	}
}

// Keeps is told where artifacts go that may be kept, lest nobody tell of those of a
// binary that crashes.
func (r *Writer) Keeps(dir string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.r.Ended {
		early := Writer{name: r.name, r: Report{Package: r.r.Package, Artifacts: dir}}
		early.write()
	}
}

// Close writes the last report. That it cannot be written is the reader's to notice.
func (r *Writer) Close(m *manager.Manager, artifacts string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r.Ended, r.r.Stats, r.r.Waits, r.r.Artifacts = true, m.Stats(), m.Waits(), cmp.Or(artifacts, r.r.Artifacts)
	r.write()
	r.event(Event{Kind: "end"})
}

// write replaces the file whole: the binary may be killed at any time.
func (r *Writer) write() {
	b, err := json.Marshal(r.r)
	if err != nil || r.name == "" {
		return
	}
	if os.WriteFile(r.name, secret.MaskFields(b, "text", "reason", "tried"), 0o600) == nil {
		os.Rename(r.name, r.name+".json")
	}
}

// Run names the run of distkit test that this binary is part of; "" if there is none.
func (r *Writer) Run() string {
	if r == nil || r.name == "" {
		return ""
	}
	return filepath.Base(filepath.Dir(filepath.Dir(r.name)))
}
