package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestMain lets the tests run the command.
func TestMain(m *testing.M) {
	if os.Getenv("CHECK_UNDER_TEST") != "" {
		main()
	}
	m.Run()
}

// A fixture is a checkout with a table of its own, on a machine that has no records.
type fixture struct {
	*testing.T
	dir  string // the checkout
	home string // outside it: the cache, the trace, and bin, which is first in PATH
	env  []string
}

const tableHeader = `
variables = ["DIST_*"]
common = ["go.mod"]
[areas]
lib = ["lib/..."]
[tools]
base = {}
server = { programs = ["the-server"] }
`

// newFixture commits a checkout with the real .ci/tools, and these rows. A command calls "ran NAME" to leave a trace.
func newFixture(t *testing.T, rows string) *fixture {
	t.Parallel()
	f := &fixture{T: t, dir: filepath.Join(t.TempDir(), "a checkout"), home: t.TempDir()}
	f.env = append(os.Environ(), "CHECK_UNDER_TEST=1", "HOME="+f.home, "XDG_CACHE_HOME=", "GOCACHE=", "GOWORK=off",
		"GORACE=atexit_sleep_ms=0", "PATH="+filepath.Join(f.home, "bin")+":"+os.Getenv("PATH"))
	tools, err := os.ReadFile("../tools")
	f.must(err)
	for name, text := range map[string]string{
		tableFile:         tableHeader + rows,
		skipsFile:         "# It is optional.\n: no compiler$\n",
		".ci/tools":       string(tools) + `ran() { echo "$1" >>"$HOME/trace"; }` + "\n",
		".gitignore":      "*.out\n",
		"go.mod":          "module example.com/m\n",
		"app/app.go":      "package app\n",
		"app/app_test.go": "package app\n",
		"lib/lib.go":      "package lib\n",
		"lib/lib_test.go": "package lib\n",
		"lib/README.md":   "text\n",
		"other/other.go":  "package other\n",
	} {
		f.must(os.MkdirAll(filepath.Dir(filepath.Join(f.dir, name)), 0o700))
		f.must(os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600))
	}
	// Without this, the go command starts a process that may write into $HOME after the test.
	f.sh(`go telemetry off; mkdir "$HOME/bin"; git init -q; git add .; git -c user.name=A -c user.email=a@example.com commit -qm first`)
	return f
}

// rowOf returns a row that leaves its name in the trace, and then runs a command.
func rowOf(tier, name, command string, keys ...string) string {
	return fmt.Sprintf("[[%s]]\nname = %q\n%s\nrun = '''ran '%s'; %s '''\n", tier, name, strings.Join(keys, "\n"), name, command)
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) command(program string, args ...string) (*exec.Cmd, *bytes.Buffer) {
	cmd, out := exec.CommandContext(f.Context(), program, args...), new(bytes.Buffer)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = f.dir, f.env, out, out
	return cmd, out
}

// sh runs a script in the checkout.
func (f *fixture) sh(script string) {
	f.Helper()
	if cmd, out := f.command("bash", "-ec", script); cmd.Run() != nil {
		f.Fatalf("%s:\n%s", script, out)
	}
}

// trace returns the steps that have started since the last call, separated by spaces.
func (f *fixture) trace() string {
	file := filepath.Join(f.home, "trace")
	text, _ := os.ReadFile(file)
	f.must(os.RemoveAll(file))
	return strings.Join(strings.Fields(string(text)), " ")
}

// run runs the runner, checks its exit status and which steps it has started, and returns its output.
func (f *fixture) run(status int, steps string, args ...string) printed {
	f.Helper()
	cmd, out := f.command(os.Args[0], args...)
	cmd.Run()
	if got, trace := cmd.ProcessState.ExitCode(), f.trace(); got != status || trace != steps {
		f.Fatalf("%q: got status %d after the steps %q, want %d after %q:\n%s", args, got, trace, status, steps, out)
	}
	return printed{f.T, out.String()}
}

type printed struct {
	t    *testing.T
	text string
}

// has checks that each regular expression matches. ^ and $ match at lines.
func (p printed) has(patterns ...string) {
	p.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(p.text) {
			p.t.Errorf("the output lacks %#q:\n%s", pattern, p.text)
		}
	}
}
