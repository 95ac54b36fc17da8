package transcript

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// read returns the packages in some events, of which a string stands for a line that is none.
func read(spool *Spool, events ...any) map[string]*Package {
	var text strings.Builder
	for _, e := range events {
		if line, ok := e.(string); ok {
			text.WriteString(line)
		} else {
			json.NewEncoder(&text).Encode(e)
		}
	}
	all := make(map[string]*Package)
	ReadJSON(strings.NewReader(text.String()), spool, nil, func(path string, p *Package) { all[path] = p })
	return all
}

func event(action, test, output string) Event {
	return Event{Action: action, Package: "p", Test: test, Output: output}
}

func TestOutputThatIsNoWholeLineOrLooksLikeFraming(t *testing.T) {
	p := read(nil, event("run", "TestA", ""), event("output", "TestA", "=== RUN   TestA\n"), event("output", "TestA", "=== RUN   TestFake\n"),
		event("output", "TestA", "no new"), event("output", "TestA", "line"), event("output", "TestA", "--- PASS: TestA (0.00s)\n"),
		event("pass", "TestA", ""), event("pass", "", ""))["p"]
	if got, want := p.Tests[0].Output(), "=== RUN   TestFake\nno newline\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBuildErrorsOfOlderGo(t *testing.T) {
	const mistake, line = "a.go:3: undefined: x\n", "FAIL\tp [build failed]\n"
	for _, events := range [][]any{{mistake, line}, {mistake, event("output", "", line), event("fail", "", "")}} {
		if p := read(nil, events...)["p"]; p == nil || !p.IsNotBuilt || p.Output != mistake {
			t.Errorf("got %+v from %q", p, events)
		}
	}
}

func TestSpoolLosesNoLine(t *testing.T) {
	events, want := []any{event("run", "TestA", ""), event("run", "TestB", "")}, map[string]*strings.Builder{"TestA": {}, "TestB": {}}
	for i := range 3 * spoolFrom / 2000 {
		test, line := []string{"TestA", "TestA", "TestB"}[i%3], fmt.Sprintf("%0999d\n", i)
		want[test].WriteString(line)
		events = append(events, event("output", test, line))
	}
	for name, dir := range map[string]string{"on a disk": t.TempDir(), "without one": filepath.Join(t.TempDir(), "missing")} {
		spool := &Spool{Dir: dir}
		defer spool.Close()
		inActs := 0
		for _, test := range read(spool, append(events, event("fail", "", ""))...)["p"].Tests {
			if test.Output() != want[test.Name].String() {
				t.Errorf("%s: the output of %s has changed", name, test.Name)
			}
			for _, a := range test.Acts {
				inActs += len(a.Line)
			}
		}
		if inActs > spoolFrom {
			t.Errorf("%s: the acts have %d bytes", name, inActs)
		}
	}
}
