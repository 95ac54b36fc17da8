package capture

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	goruntime "runtime"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/source"
)

// TestSaid reads what this test has said. With -v the release of Go has to be in releases.
func TestSaid(t *testing.T) {
	Start(t)
	t.Run("sub", func(t *testing.T) {
		_, _, line, _ := goruntime.Caller(0)
		t.Log("two\nlines")
		log, err := Output(t)
		if err != nil {
			t.Fatal(err)
		}
		got := Parse(t.Name(), log, source.WorkDir)
		if len(got) != 1 || got[0].Text != "two\nlines" || got[0].Outcome != "" || got[0].File != fmt.Sprintf("said_test.go:%d", line+1) {
			t.Errorf("package testing keeps what a test says in another way than this Go's: %+v of %q", got, log)
		}
	})
}

func TestSayings(t *testing.T) {
	dir := t.TempDir()
	file, text := filepath.Join(dir, "x_test.go"), "package x\n\tt.Errorf(\n\tt.Logf(\n\tcheck(t)\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(file, time.Time{}, time.Now().AddDate(-1, 0, 0)); err != nil { // a file edited during the run is not read
		t.Fatal(err)
	}
	log := `    x_test.go:3: put k: no answer
    x_test.go:2: order-5 = "v19"; want:
        {
            "v26"
        }
    x_test.go:9: dist: cluster abc-1: started node-1
    --- FAIL: TestX/sub_1 (0.00s)
        x_test.go:4: wrong
            y_test.go:1: in the text
        --- PASS: TestX/sub_1/deeper (0.00s)
            x_test.go:3: well
    x_test.go:4: at last
`
	want := []events.Event{
		{Kind: events.Said, Test: "TestX", File: "x_test.go:3", Text: "put k: no answer"},
		{Kind: events.Said, Test: "TestX", File: "x_test.go:2", Text: "order-5 = \"v19\"; want:\n{\n    \"v26\"\n}", Outcome: events.Failed},
		{Kind: events.Said, Test: "TestX/sub_1", File: "x_test.go:4", Text: "wrong\ny_test.go:1: in the text"},
		{Kind: events.Said, Test: "TestX/sub_1/deeper", File: "x_test.go:3", Text: "well"},
		{Kind: events.Said, Test: "TestX", File: "x_test.go:4", Text: "at last"},
	}
	if got := Parse("TestX", []byte(log), dir); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	// By a helper alone.
	Notef(t, "checked %d operations", 7)
	got := Parse(t.Name(), []byte("    x_test.go:4: checked 7 operations\n    node-1: output\n    x_test.go:4: wrong\n    x_test.go:3: a log\n"), dir)
	if len(got) != 2 || got[0].Text != "wrong" || got[0].Outcome != events.Failed || got[1].Outcome != "" {
		t.Errorf("%+v", got)
	}
}

// A logged keeps a log as package testing prints it, of a source that cannot be read.
type logged struct {
	testing.TB
	log  strings.Builder
	last finding.Finding
}

func (l *logged) Logf(format string, args ...any) {
	fmt.Fprintf(&l.log, "    x_test.go:1: %s\n", strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", "\n        "))
}

func (l *logged) Errorf(format string, args ...any) {
	l.last = finding.Classify(0, args...)
	l.Logf(format, args...)
}

func (l *logged) Fatalf(format string, args ...any) { l.Errorf(format, args...) }
func (l *logged) Fail()                             {}

func (l *logged) Output() io.Writer {
	l.log.WriteString("    ")
	return &l.log
}

func TestOwnFailuresAreKnown(t *testing.T) {
	l, lost := &logged{TB: t}, finding.New(finding.Violation, "lost")
	l.Logf("a helper's progress")
	FailVerbatim(l, finding.Said("n.go:3: wrong", nil).Text("node-1: n.go:3: wrong"))
	Notef(l, "nemesis: round 1\n::error::of a server")
	Errorf(l, "dist: no such port")
	Errorf(l, "workload: %v", lost.Text("lost write\n::error::of a server"))
	Fatalf(l, "history: %v", lost.Text("another"))
	if !reflect.DeepEqual(l.last, lost) {
		t.Errorf("a trial would see %+v, want %+v", l.last, lost)
	}
	if strings.Contains(l.log.String(), " ::error") {
		t.Errorf("the log has a workflow command:\n%s", &l.log)
	}
	check(t, Parse(t.Name(), []byte(l.log.String()), t.TempDir()),
		"a helper's progress", "failed: node-1: n.go:3: wrong", "failed: dist: no such port",
		"decisive, failed: workload: lost write\n\\::error::of a server", "failed: history: another")
}

func TestTrial(t *testing.T) {
	r := events.New(events.Header{})
	at := time.Now().Add(time.Hour)
	log := []scope.Message{
		{Time: at, At: "x_test.go:1", Text: "dist: cluster c-1"},
		{Time: at, At: "x_test.go:2", Text: "explore: step 1"},
		{Time: at, Text: "the trial hangs", Fails: true},
		{Time: at, At: "x_test.go:1", Text: "dist: node-1 crashed", Fails: true},
	}
	s := scope.Begin(scope.Trial{Name: t.Name() + "/trial-1", Log: func() []scope.Message { return log }})
	defer s.End()
	check(t, Trial(s, r), "explore: step 1", "decisive, failed: the trial hangs", "failed: dist: node-1 crashed")
	log[3].Decisive = true
	check(t, Trial(s, r), "explore: step 1", "failed: the trial hangs", "decisive, failed: dist: node-1 crashed")
	if got := Trial(s, r)[0].At; got != r.Since(at) {
		t.Errorf("a message is at %v, want %v", got, r.Since(at))
	}
}

func check(t *testing.T, all []events.Event, want ...string) {
	t.Helper()
	var got []string
	for _, e := range all {
		if e.Outcome != "" {
			e.Text = e.Outcome + ": " + e.Text
		}
		if e.Decisive {
			e.Text = "decisive, " + e.Text
		}
		got = append(got, e.Text)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
