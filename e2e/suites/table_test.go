//go:build linux && (amd64 || arm64)

package suites

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs the same flakes without nodes, on an embedded node and on a process, by go test and by distkit simulate. Each
// simulated cell of that table has to have the same verdict, the same explanation, and a replay that fails.

// A flake is a row of the table.
type flake struct {
	name        string   // of its function in testdata/table.txtar
	failure     string   // what it fails with
	explanation []string // as for e2e.Wrong
}

var (
	orderFlake = flake{"Order", `sold twice`, []string{
		`it needs a goroutine that yields`, `yielded at flakes.go:2\d, in table.Order`, `\d +is delayed.*\n +\d+ +locks mu, flakes.go`, `!it needs a delay`,
	}}
	delayFlake  = flake{"Delay", `not stored yet`, []string{`it needs a delay of (9\d\dµ|[12](\.\d+)?m)s`, `is delayed for`}}
	randomFlake = flake{"Random", `the backoff is zero`, []string{`it needs certain random numbers at flakes.go:\d+, in Random`, `!yields`}}
	hangFlake   = flake{"Hang", `the test hangs`, []string{`it needs a goroutine that yields`, `it needs a delay of`, `waits forever to receive from wake`}}
	stallFlake  = flake{"Stall", `not stored yet`, []string{`it needs a goroutine that stalls`, `stalled for \d+ms at flakes.go`}}
	splitFlake  = flake{"Split", `half a greeting`, []string{`it needs a short read`}}
	raceFlake   = flake{"Race", `flakes.go:\d+: data race with flakes.go:\d+`, []string{`in table.Race`}}
)

// A tableRunner is a command that simulates tests.
type tableRunner struct {
	name  string
	nodes []string // the endings of the tests that it simulates
	// line returns the command with some settings, each a flag of distkit simulate and its value, and some flags of go test.
	line func(settings map[string]string, flags string) string
}

var tableRunners = []tableRunner{
	{"go test", []string{"Embedded", "Process"}, func(settings map[string]string, flags string) (line string) {
		for _, s := range setting.All {
			if value := settings[s.Flag]; value != "" {
				line += fmt.Sprintf("%s='%s' ", s.Variable, value)
			}
		}
		return line + "go test -vet=off -json " + flags
	}},
	{"distkit simulate", []string{"Alone", "Embedded", "Process"}, func(settings map[string]string, flags string) string {
		for flag, value := range settings {
			flags += fmt.Sprintf(" -%s='%s'", flag, value)
		}
		return `"$DISTKIT" simulate -real=false -json ` + flags
	}},
}

// A table is the module of the flakes.
type table struct {
	shop
	env string
}

func newTable(t *testing.T) table {
	s := newModuleWithDist(t, "table")
	s.run("go generate .", 0)
	return table{s, fmt.Sprintf("DIST_SEED= DIST_STRICT= DIST_ARTIFACTS_DIR='%s' ", t.TempDir())}
}

// A cell is what a command has made of one test. With -count, it has failed if any repetition has.
type cell struct {
	hasFailed, hasPassed bool
	output               string
}

// cells runs some flakes with each kind of nodes that a runner has, and calls check for each test.
func (tb table) cells(r tableRunner, flakes []flake, settings map[string]string, flags string, check func(test string, f flake, c cell)) {
	tb.t.Helper()
	var names []string
	for _, f := range flakes {
		names = append(names, f.name)
	}
	line := r.line(settings, fmt.Sprintf("%s -run='^Test(%s)(%s)$' .", flags, strings.Join(names, "|"), strings.Join(r.nodes, "|")))
	var stderr bytes.Buffer
	cmd := tb.command(tb.env + line)
	cmd.Stderr = &stderr
	stdout, _ := cmd.Output()
	all, hasFailed := make(map[string]cell), false
	for line := range bytes.Lines(stdout) {
		var e transcript.Event
		json.Unmarshal(line, &e) // a test without events has no verdict
		c := all[e.Test]
		all[e.Test] = cell{c.hasFailed || e.Action == "fail", c.hasPassed || e.Action == "pass", c.output + e.Output}
		hasFailed = hasFailed || e.Action == "fail"
	}
	if status := cmd.ProcessState.ExitCode(); status > 1 || (status == 1) != hasFailed {
		tb.t.Fatalf("%s: the status is %d\n%s%s", line, status, stdout, &stderr)
	}
	for _, f := range flakes {
		for _, nodes := range r.nodes {
			check("Test"+f.name+nodes, f, all["Test"+f.name+nodes])
		}
	}
}

var (
	replayLine = regexp.MustCompile(`replay: (.*)`)
	reportLine = regexp.MustCompile(`report: .* report '?([^'\n]+)`)
)

// find checks that each runner finds and explains some flakes, and that their replays fail.
func (tb table) find(flakes []flake, settings map[string]string, flags string) {
	for _, r := range tableRunners {
		tb.cells(r, flakes, settings, flags, func(test string, f flake, c cell) {
			want := append([]string{f.failure, `the test fails with (-seed|DIST_SEED)=\d+`, replayLine.String(), `!may not repeat`}, f.explanation...)
			if wrong := e2e.Wrong(c.output, want...); !c.hasFailed || wrong != nil {
				tb.t.Errorf("%s by %s has failed: %t; %v\n%s", test, r.name, c.hasFailed, wrong, c.output)
				return
			}
			replayed := tb.run(tb.env+replayLine.FindStringSubmatch(c.output)[1], 1, append(want, `after 1 seed`)...)
			for _, output := range []string{c.output, replayed} {
				if !strings.HasSuffix(test, "Alone") && !hasReport(output) {
					tb.t.Errorf("%s by %s has no report\n%s", test, r.name, output)
				}
			}
		})
	}
}

// hasReport reports whether a result names artifacts that have events.
func hasReport(output string) bool {
	dir := reportLine.FindStringSubmatch(output)
	if dir == nil {
		return false
	}
	info, err := os.Stat(filepath.Join(dir[1], "events.jsonl"))
	return err == nil && info.Size() > 0
}

// miss checks that some flakes pass under each runner, with an output that has some patterns.
func (tb table) miss(flakes []flake, settings map[string]string, flags string, want ...string) {
	for _, r := range tableRunners {
		tb.cells(r, flakes, settings, flags, func(test string, _ flake, c cell) {
			if wrong := e2e.Wrong(c.output, want...); c.hasFailed || !c.hasPassed || wrong != nil {
				tb.t.Errorf("%s by %s with %v has failed: %t; %v\n%s", test, r.name, settings, c.hasFailed, wrong, c.output)
			}
		})
	}
}

// accept checks that the entries that -accept writes for some flakes cover them under each runner.
func (tb table) accept(flakes []flake, flags string) {
	known := map[string]string{"known": filepath.Join(tb.t.TempDir(), "known.toml")}
	tb.cells(tableRunners[1], flakes, known, flags+" -accept", func(string, flake, cell) {})
	tb.miss(flakes, known, flags, `known failure`)
}

func TestNodesTakeNothingAway(t *testing.T) {
	tb := newTable(t)
	usual := []flake{orderFlake, delayFlake, randomFlake, hangFlake}
	const seeds, firstSeed = "-count=12", "3377699720527873" // without which a search draws its seeds
	// A search ends with the last failure. With another rare variation it adds no stalls, which would explain some of these too.
	tb.find(usual, map[string]string{"for": "10m", "seed": firstSeed, "with": "reused-port"}, "")
	tb.accept(usual, seeds)

	tb.miss([]flake{stallFlake, splitFlake}, nil, seeds)
	tb.find([]flake{stallFlake, splitFlake}, map[string]string{"with": "long-stall,split-write", "for": "10m", "seed": firstSeed}, "")
	tb.miss([]flake{delayFlake}, map[string]string{"without": "pause"}, seeds)
	tb.miss([]flake{orderFlake, delayFlake, hangFlake}, map[string]string{"without": "yield"}, seeds)
	tb.miss([]flake{orderFlake}, map[string]string{"seed": "1"}, "", `1 trial in`)
}

func TestNodesTakeNoDataRacesAway(t *testing.T) {
	if !*runsDetectorTests {
		t.Skip("needs -detector")
	}
	tb := newTable(t)
	tb.find([]flake{raceFlake}, nil, "-race")
	tb.accept([]flake{raceFlake}, "-race")
}
