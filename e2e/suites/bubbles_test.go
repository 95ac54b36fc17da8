//go:build linux && (amd64 || arm64)

package suites

// This file tests testing/synctest inside a trial.

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

func TestBubblesKeepTheirPromises(t *testing.T) {
	r := newModule(t, "bubbles").runJSON("", "-count=4 -real=false -strict ./good", 0)
	if s := r.summary; s.Simulated != 12 || s.NotSimulated != nil || s.Notes != nil || s.Stuck != nil {
		t.Errorf("want 12 simulated tests, and nothing else:\n%s", s.Text(""))
	}
}

func TestFailuresInBubbles(t *testing.T) {
	s := newModule(t, "bubbles")
	at := func(name string) string { return s.placeOf("bad/bad_test.go", name) }
	r := s.runJSON("", "-count=10 -real=false -date=2040-01-01 -skip=Forever ./bad", 1)
	r.expect("TestRace", fateRed, at("sold")+`: sold twice`)
	r.expect("TestSleepsTooShort", fateRed, `not done`, needsNothing)
	r.expect("TestHurriedSocket", fateRed, `too slow`, `it needs a delay`)
	r.expect("TestDeadlock", fateRed, `panic: deadlock: main bubble goroutine has exited`, `chan send \(durable\), synctest bubble`)
	r.expect("TestChannelEscapes", fateRed, `send on synctest channel from outside bubble`)
	r.expect("TestTimerEscapes", fateRed, `stop of synctest timer from outside bubble`)
	r.expect("TestSleepsWithLock", fateRed, `the test hangs`)

	text := r.summary.Text("")
	if wrong := e2e.Wrong(text,
		`(?s)is delayed, bad_test.go.* fails, `+at("sold"),
		`blocked forever:\n.* waits to send on reachable at `+at("left behind"),
		`virtual time\n +it is at `+at("lock")+`.*\n +the test's process`, `time stands still .* waits for a lock at `+at("lock"),
		`!TestHurriedSocket failed`, // synctest.Test only passes the failure on
	); wrong != nil {
		t.Errorf("%v\n%s", wrong, text)
	}
	s.run(r.replayOf("TestRace"), 1, `sold twice`, `after 1 seed`)
}

func TestBubbleThatTicksForeverHangs(t *testing.T) {
	s := newModule(t, "bubbles")
	s.run(`"$DISTKIT" simulate -seed=1 -run=Forever ./bad`, 1,
		`the test hangs.*\n +it is at `+s.placeOf("bad/bad_test.go", "never"), `!time stands still`)
}

// Go's tests are copied into a module, because no goroutine yields in the standard library.
func TestGosOwnTestsOfSynctest(t *testing.T) {
	s := newModule(t, "bubbles")
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{"testing", "internal"} {
		names, _ := filepath.Glob(filepath.Join(strings.TrimSpace(string(root)), "src", dir, "synctest", "*_test.go"))
		for _, name := range names {
			text := bytes.ReplaceAll(readFile(t, name), []byte(`"internal/`), []byte(`"example.com/bubbles/internal/`))
			writeFile(t, filepath.Join(s.dir, "copied", dir+"_synctest", filepath.Base(name)), text)
		}
	}
	summary := s.runJSON("", "-count=4 -real=false -strict -ldflags=-checklinkname=0 ./copied/...", 0).summary
	if summary.Simulated < 50 {
		t.Errorf("want at least 50 simulated tests:\n%s", summary.Text(""))
	}
	// The exceptions are the tests that run themselves again to watch a failure, and TestWeak.
	for _, g := range summary.NotSimulated {
		if wrong := e2e.Wrong(g.Text, `started another program|weak pointers`); wrong != nil {
			t.Errorf("%v are not simulated: %s", g.Tests, g.Text)
		}
	}
}
