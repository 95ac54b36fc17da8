package report

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
)

func runIn(t *testing.T, dir string) *Run {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, events.FileName))
	if err != nil {
		t.Fatal(err)
	}
	run, err := Read(bytes.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	return run
}

func TestOutputAndPageShareAClock(t *testing.T) {
	const trial = `{"schema":"dist.events/1","start":"1970-01-01T00:00:00Z"}
{"t":1,"kind":"start","test":"T","node":"node-1"}
{"t":5,"dur":900,"kind":"test","test":"T","outcome":"failed"}
`
	const history = `{"t":15,"kind":"history","test":"T"}` + "\n"
	for _, c := range []struct {
		events   string
		at, want time.Duration
	}{{trial, 301, 296}, {trial, 2, 0}, {trial + history, 301, 286}, {trial + history, 10, -5}} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, events.FileName), []byte(c.events), 0o600); err != nil {
			t.Fatal(err)
		}
		printed, err := events.MarkInevitable(dir, time.Unix(0, int64(c.at)))
		if err != nil || printed != c.want {
			t.Errorf("the output has %v, %v; want %v", printed, err, c.want)
		}
		test := Analyze(runIn(t, dir)).Tests[0]
		if !slices.ContainsFunc(test.Story.Steps, func(s Step) bool { return s.Kind == "print" && s.At-test.Zero == printed }) {
			t.Errorf("the output has %v, but the page counts from %v, and has %v", printed, test.Zero, test.Story.Steps)
		}
	}
}
