//go:build linux && (amd64 || arm64)

package suites

// This file tests that a failure shows its cause.

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/distkit/dist/internal/sim/record"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// resultOf returns the lines of a test's failure in the summary, from its headline to its replay.
func resultOf(t *testing.T, out, test string) string {
	t.Helper()
	text := regexp.MustCompile(`(?ms)^` + test + ` in \S+: the test fails.*?^replay: .*?$`).FindString(out)
	if text == "" {
		t.Fatalf("%s has no result:\n%s", test, out)
	}
	return text
}

// bothSides has what the result of each flaky program must show.
var bothSides = map[string][]string{
	"TestCloseWhileCounting": {
		`deadlock: each of these`,
		`has locked c.mu at bank.go:\d+,\n +and waits to lock p.mu at bank.go:\d+, in forget, called from bank.go`,
		`has locked p.mu at bank.go:\d+, in Live.*\n +and waits to lock c.mu at bank.go:\d+, in Closed, called from bank.go`,
	},
	"TestLeaveWhilePublishing": {`(?s)is delayed.*closes c, bus.go:\d+, in Unsubscribe\n.*sends on c, bus.go:\d+, in Publish\n.*panics`},
	"TestReload": {
		`has read-locked c.mu at config.go:\d+, in Addr.*\n +and waits to read-lock c.mu at config.go:\d+, in Get`,
		`\(\*Config\).Reload waits to lock c.mu at config.go:\d+,\n +which keeps new readers out`,
	},
	"TestNoStaleEntry": {`(?s)in Load, from Get\n.*in Save, from Set\n.*in fill, from Get\n`},
	"TestEachJobRuns":  {`\(\*Queue\).work`, `(?s)is delayed.*cannot send on q.wake, and goes on, queue.go:\d+, in Add\n.*waits in a select, queue.go`},
	"TestLimit":        {`(?s)loads l.used, refs.go.*is delayed.*updates l.used, refs.go.*updates l.used, refs.go`},
}

func TestFailuresShowBothSides(t *testing.T) {
	s := newModule(t, "causes")
	// The rarest needs some 600 seeds, and a test stops at its first failure.
	out := s.run(`"$DISTKIT" simulate -real=false -count=3000 -skip='Holder|Busy|Reused'`, 1, `… panic`, `!waitgroup.go:\d+ \+\S+\n +panic`)
	var replays []string
	for test, want := range bothSides {
		text := resultOf(t, out, test)
		if wrong := e2e.Wrong(text, append(want, `!not sure|cannot tell`, `replay: .* -shrunk=`)...); wrong != nil || strings.Count(text, "\n") >= 40 {
			t.Errorf("%v\n%s", wrong, text)
		}
		replays = append(replays, text[strings.LastIndex(text, "replay: ")+len("replay: "):])
	}

	// Users add logging to see more.
	names, _ := filepath.Glob(filepath.Join(s.dir, "*.go"))
	for _, name := range names {
		if text := readFile(t, name); !strings.HasSuffix(name, "_test.go") {
			text = bytes.Replace(text, []byte("\nimport "), []byte("\nimport \"log\"\nimport "), 1)
			writeFile(t, name, regexp.MustCompile(`(?m)^func \(.*\{$`).ReplaceAll(text, []byte("$0\n\tlog.Print(\"called\")")))
		}
	}
	for _, command := range replays {
		test := regexp.MustCompile(`-run '\^(\w+)`).FindStringSubmatch(command)[1]
		again := s.run(command, 1, `called`, `events: .*events.txt`)
		if wrong := e2e.Wrong(resultOf(t, again, test), bothSides[test]...); wrong != nil {
			t.Errorf("%s: %v\n%s", command, wrong, again)
		}
	}
	s.run(`"$DISTKIT" simulate -shrunk=0`, 2, `-shrunk needs the -seed`)
}

func TestColumnIsNamedAfterItsOwnGoStatement(t *testing.T) {
	s := newModule(t, "causes")
	at := func(name string) string { return s.placeOf("reused_test.go", name) }
	s.run(`"$DISTKIT" simulate -real=false -count=200 -run=Reused`, 1, `signals wake`, `func at `+at("culprit"), `!func at `+at("bystander"))
}

func TestWhoHoldsTheLock(t *testing.T) {
	s := newModule(t, "causes")
	at := func(name string) string { return s.placeOf("holders_test.go", name) }
	waits := `blocked forever:\n.* waits to lock mu at ` + at("waiter") + `.*\n.* has locked mu at ` + at("holder") + `,\n +and `
	for test, want := range map[string]string{
		"TestHolderSleeps":         `!forever|deadlock`,
		"TestHolderWaitsForTimer":  `!forever|deadlock`,
		"TestHolderWaitsForPoller": `dist cannot prove that it is forever:\n.* waits to lock mu`,
		"TestHolderHasEnded":       waits + `has ended`,
		"TestHolderIsStuck":        waits + `waits to send on never at ` + at("never"),
		"TestHolderLocksAgain":     `deadlock: a goroutine waits for its own lock:\n.*` + at("holder") + `,\n.*` + at("again"),
	} {
		s.run(`"$DISTKIT" simulate -seed=1 -run=`+test, 1, `timed out`, want)
	}
}

func TestRecordIsBounded(t *testing.T) {
	s := newModule(t, "causes")
	const command = `"$DISTKIT" simulate -v -seed=1 -run=`
	s.run(command+"HolderHasEnded", 1) // the memory of the build must not count
	cmd := s.command(command + "Busy")
	out, _ := cmd.CombinedOutput()
	file := regexp.MustCompile(`events: (.*)`).FindSubmatch(out)
	if file == nil {
		t.Fatalf("there is no record:\n%s", out)
	}
	events := readFile(t, string(file[1]))
	if wrong := e2e.Wrong(string(events), `the record is truncated: it omits \d{7,8} events`, `\tfails, busy_test.go`); wrong != nil || bytes.Count(events, []byte("\n")) > 2+record.MaxEvents {
		t.Errorf("%v\n%.1000s", wrong, events)
	}
	// That is the largest of the command and its children. The linker needs about as much.
	if megabytes := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss >> 10; megabytes > 400 {
		t.Errorf("a process has taken %d MB", megabytes)
	}
}

func TestRandomCausesAreNamed(t *testing.T) {
	s := newModule(t, "dice")
	r := s.runJSON("", "-real=false -count=100 -skip=Idle", 1)
	needs := map[string]string{
		"TestNumber": "certain random numbers", "TestBytes": "certain random numbers", "TestHash": "certain random numbers",
		"TestMap": "a certain order of the map", "TestSelect": "a certain choice among the ready cases of the select",
		"TestClock": "certain numbers from the generator that is seeded with the time",
	}
	for test, need := range needs {
		r.expect(test, fateRed, `it needs `+need+` at `+s.placeOf("dice_test.go", test), `!(?s)it needs (a )?certain[^\n]*\nit needs`, `!no yield or other`)
	}
	r.expect("TestOrder", fateRed, `!it needs (a )?certain`)
	r.expect("TestTwins", fatePass)
	r.expect("TestRecordTime", fatePass)

	name := filepath.Join(s.dir, "dice_test.go")
	writeFile(t, name, bytes.ReplaceAll(readFile(t, name), []byte("// log: "), nil))
	for test, need := range needs {
		s.run(r.replayOf(test), 1, need)
	}
}

// The tests are named, so they get stalls without any flag.
func TestWhatHasWokenTheOtherSide(t *testing.T) {
	s := newModule(t, "dice")
	r := s.runJSON("", "-real=false -run=Idle", 1)
	for test, row := range map[string]string{
		"TestIdleTimer": "sets a timer for 20ms", "TestIdleContext": "sets a timer for 20ms", "TestIdleDeadline": "sets a timer for 20ms",
		"TestIdleWaker": "closes quit",
	} {
		r.expect(test, fateRed, row+`, `+s.placeOf("timers_test.go", test))
		if !strings.Contains(r.stderr, test+" of example.com/dice fails with -seed=") {
			t.Errorf("%s was not announced:\n%s", test, r.stderr)
		}
	}
}
