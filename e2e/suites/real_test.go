//go:build linux && (amd64 || arm64)

package suites

// This file tests how the failures in the output of go test are told apart.

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/text/transcript"
)

// realTests fail in each way. $MAIN has TestMain fail.
const realTests = `package p

import (
	"log"
	"os"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if os.Getenv("MAIN") == "before" {
		log.Fatal("no database")
	}
	if status := m.Run(); os.Getenv("MAIN") == "" {
		os.Exit(status)
	}
	println("a handle has leaked")
	os.Exit(1)
}

func TestPasses(t *testing.T) { t.Log("panic: only a word") }

func TestChecks(t *testing.T) {
	config := struct{ LogLevel string }{"off"}
	t.Log("noise:", os.ErrClosed.Error())
	t.Run("sub", func(t *testing.T) { t.Error("a comment is lost") })
	t.Errorf("the level is %s", config.LogLevel)
}

func TestSilent(t *testing.T) { t.Run("sub", func(t *testing.T) { t.Fail() }) }

func TestPanics(t *testing.T) {
	t.Run("passes", func(t *testing.T) {})
	t.Run("sub", func(t *testing.T) { panic("out of stock") })
}

func TestWorkerPanics(t *testing.T) {
	go func() { panic("the pool is closed") }()
	time.Sleep(time.Minute)
}

func TestExits(t *testing.T) { t.Run("sub", func(t *testing.T) { os.Exit(3) }) }

func TestHangs(t *testing.T) { t.Run("sub", func(t *testing.T) { time.Sleep(time.Minute) }) }
`

func TestRealFailures(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{"go.mod": "module p\n\ngo 1.26\n", "p_test.go": realTests} {
		name = filepath.Join(dir, name)
		// dist does not read a source that has changed since it has started.
		if err := errors.Join(os.WriteFile(name, []byte(text), 0o600), os.Chtimes(name, time.Time{}, time.Now().Add(-time.Hour))); err != nil {
			t.Fatal(err)
		}
	}
	for _, test := range []struct{ main, run, want string }{
		{"", "Passes", ""},
		{"", "Checks", "TestChecks: a check failed: the level is off; TestChecks/sub: a check failed: a comment is lost; "},
		{"", "Silent", "TestSilent/sub: a check failed: ; "},
		{"", "TestPanics", "TestPanics/sub: a panic: panic out of stock; "},
		{"", "Passes|Worker", "TestWorkerPanics: a panic: panic the pool is closed; "},
		{"", "Exits", "TestExits/sub: an exit: ; "},
		{"", "Hangs", "TestHangs/sub: a hang: ; "},
		{"before", "Passes", ": an exit: no database; "},
		{"after", "Passes", ": TestMain fails: a handle has leaked; "},
	} {
		cmd := exec.Command("go", "test", "-json", "-count=1", "-timeout=3s", "-run="+test.run, ".")
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "MAIN="+test.main, "GOWORK=off")
		out, _ := cmd.Output() // most fail
		var got strings.Builder
		for _, f := range sim.RealFailures(transcript.ParseJSON(string(out)), dir) {
			fmt.Fprintf(&got, "%s: %s: %s; ", f.Test, f.How, f.Gist())
		}
		if got.String() != test.want {
			t.Errorf("%s: got %q, want %q\n%s", test.run, &got, test.want, out)
		}
	}
}
