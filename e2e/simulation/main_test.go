//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
	"github.com/distkit/dist/runtime/manager"
)

func TestMain(m *testing.M) { os.Exit(e2e.Main(m)) }

var (
	searches = e2e.Tests("testdata/simulation")
	verdicts = e2e.Tests("testdata/verdicts")
	kinds    = e2e.Tests("testdata/kinds")
)

// A project runs a test binary in a directory of its own, which gets the plans. Unlike e2e.Run, it shares the cache of builds.
type project struct {
	t       *testing.T
	binary  *e2e.Binary
	dir     string
	instead []string // a command that replaces the binary; may be nil
}

func newProject(t *testing.T, b *e2e.Binary) project {
	testenv.NeedExtended(t)
	if manager.RaceEnabled {
		t.Skip("under -race, each fixture would be built again: race_test.go has the tests for that")
	}
	t.Parallel()
	return project{t: t, binary: b, dir: t.TempDir()}
}

// command returns the command for the tests that match a pattern. env has variables, separated by spaces.
func (p project) command(pattern, env string) *exec.Cmd {
	path, err := p.binary.Path()
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := exec.Command(path)
	if p.instead != nil {
		cmd = exec.Command(p.instead[0], p.instead[1:]...)
	}
	cmd.Args = append(cmd.Args, "-test.v", "-test.timeout=15m", "-test.run="+pattern)
	cmd.Dir, cmd.Env = p.dir, slices.Concat(os.Environ(), []string{
		"DIST_CONFIG=" + filepath.Join(p.binary.Dir(), "distributed.toml"), "DIST_ARTIFACTS_DIR=" + filepath.Join(p.dir, "artifacts"),
		"DIST_SIMULATE=", "DIST_SEED=", "DIST_EXPLORE=", "DIST_STRICT=", "REAL_DIR=" + p.dir,
		"DIST_ACCEPT_GAPS=faultless", // many searches test only the simulation itself
	}, strings.Fields(env))
	return cmd
}

// run checks the exit status of a command, and its output as e2e.Wrong does.
func (p project) run(pattern, env string, status int, want ...string) string {
	p.t.Helper()
	cmd := p.command(pattern, env)
	out, err := cmd.CombinedOutput()
	if wrong := e2e.Wrong(string(out), want...); wrong != nil || cmd.ProcessState.ExitCode() != status {
		p.t.Fatalf("%s %s: %v, want status %d; %v\n%s", env, pattern, err, status, wrong, out)
	}
	return string(out)
}

func (p project) plans() []string {
	names, _ := filepath.Glob(filepath.Join(p.dir, "testdata/dist/*/*.json"))
	return names
}

// takePlan removes the only saved plan, and returns it.
func (p project) takePlan() faultplan.File {
	p.t.Helper()
	names := p.plans()
	if len(names) != 1 {
		p.t.Fatalf("saved plans: %q, want one", names)
	}
	defer os.Remove(names[0])
	text, _ := os.ReadFile(names[0])
	file, err := faultplan.Parse(names[0], text)
	if err != nil {
		p.t.Fatal(err)
	}
	return file
}
