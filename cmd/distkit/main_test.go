package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/script"
)

func TestMain(m *testing.M) {
	testenv.AllowInterrupt()
	testenv.SetParallel(4)
	m.Run()
}

// TestScript runs the scripts in testdata/script, with distkit and distgen in PATH. $DIST is the
// command and $REPO the repository. A script starts in a module example.com/m that requires
// the repository, unless it has a directory "new" in which to start from nothing; there, $TIDY
// is go mod tidy.
//
// Besides testscript's own commands there are
//
//	await FILE...   wait until the files exist
//	fixture         set $M to the module of testdata/fixture.txtar, and $BIN to its test binaries
//	reuse DIR       restore the binaries that an earlier run linked with -o=DIR/; see [testenv.ReuseBinaries]
//
// The test binary does not double as distkit: go vet caches its facts about the standard library
// for each tool's executable, and this one changes with every edit of a test.
func TestScript(t *testing.T) {
	if testing.Short() {
		t.Skip("builds and runs test binaries")
	}
	repo := script.Repository(t)
	bin := script.Build(t, "github.com/distkit/dist/cmd/distkit", "github.com/distkit/dist/cmd/distgen")
	dist := filepath.Join(bin, "distkit")
	goenv := script.GoEnv(t, "GOMODCACHE", "GOCACHE", "CGO_ENABLED", "GOPROXY")
	env := slices.Concat(script.Offline, goenv[:3], []string{
		"OUTER_" + goenv[3], "REPO=" + repo, "DIST=" + dist, "TERM=", "TIDY=" + script.Tidy(t, repo),
		"PATH=" + bin + string(filepath.ListSeparator) + os.Getenv("PATH"),
	})
	work := testenv.StableDir(t, "scripts-of-distkit")
	shared := &fixture{dir: work, repo: repo, distgen: filepath.Join(bin, "distgen"), env: env}

	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		WorkdirRoot:         work,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Condition:           script.Condition,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"await": await, "fixture": shared.use, "reuse": reuse},
		Setup: func(e *testscript.Env) error {
			// The home directory is outside the module, as it is for users: go test does not
			// cache a test that writes inside its module.
			home, err := os.MkdirTemp("", "dist-script-")
			if err != nil {
				return err
			}
			homeEnv := []string{"HOME=" + home, "TMPDIR=" + home, "XDG_CACHE_HOME="}
			e.Vars = slices.Concat(e.Vars, env, homeEnv)
			e.Defer(func() {
				down := exec.Command(dist, "down", "-all", "-force") // a failed script may leave clusters up
				down.Env = append(os.Environ(), homeEnv...)
				down.Run()
				os.RemoveAll(home)
			})
			if _, err := os.Stat(filepath.Join(e.WorkDir, "new")); err == nil {
				return nil
			}
			return script.WriteModule(e.WorkDir, "example.com/m", repo)
		},
	})
}

func reuse(ts *testscript.TestScript, _ bool, args []string) {
	if len(args) != 1 {
		ts.Fatalf("usage: reuse DIR")
	}
	dir := ts.MkAbs(args[0])
	save := testenv.ReuseBinaries(ts.Getenv("REPO")+" "+dir, dir)
	ts.Defer(save)
}

func await(ts *testscript.TestScript, _ bool, files []string) {
	const timeout = 3 * time.Minute // enough to compile and link on a busy machine
	deadline := time.Now().Add(timeout)
	for _, file := range files {
		for _, err := os.Stat(ts.MkAbs(file)); err != nil; _, err = os.Stat(ts.MkAbs(file)) {
			if time.Now().After(deadline) {
				ts.Fatalf("after %v: %v", timeout, err)
			}
			time.Sleep(5 * time.Millisecond)
		}
	}
}
