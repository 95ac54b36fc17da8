package e2e_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sys/fusermount"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

var (
	nouserns        = e2e.Command("e2e/nouserns")
	fusermountSuite = e2e.Tests("testdata/fusermount")
)

// TestFusermount uses disks as an ordinary user who cannot mount in a user namespace.
func TestFusermount(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	if info, err := os.Stat(fusermount.Path()); err != nil || info.Mode()&os.ModeSetuid == 0 {
		t.Skip("no setuid fusermount3 is installed")
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can take user namespaces away")
	}
	path := func(t *testing.T, b *e2e.Binary) string {
		path, err := b.Path()
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	// Commands run in the directory of the suite's binary, since the user may not be able to read the checkout.
	suite := path(t, fusermountSuite)
	config := filepath.Join(filepath.Dir(suite), "distributed.toml")
	text, err := os.ReadFile(filepath.Join(fusermountSuite.Dir(), "distributed.toml"))
	if err == nil {
		err = os.WriteFile(config, text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	run := func(t *testing.T, args ...string) *e2e.Run {
		r := e2e.NewRun(t, nouserns, "DIST_NETWORK_FAULTS=auto DIST_EXPLORE= DIST_SEED= DIST_ENGINE_DOCKER=", args...)
		r.Cmd.Dir, r.Cmd.Env = filepath.Dir(suite), append(r.Cmd.Env, "DIST_CONFIG="+config, "TMPDIR=/tmp")
		if err := r.Cmd.Run(); r.Cmd.ProcessState == nil {
			t.Fatal(err)
		}
		if r.Cmd.ProcessState.ExitCode() == 77 {
			t.Skip(strings.TrimSpace(r.Out.String()))
		}
		return r
	}

	t.Run("suite", func(t *testing.T) {
		t.Parallel()
		run(t, "-deny=mount", suite, "-test.v", "-distkit="+path(t, e2e.Distkit)).CheckEnded(t, 0, `PASS: TestCrashes `, `PASS: TestDiskErrors `, `PASS: TestExplore `, `PASS: TestKilled/all,_clean`)
	})
	t.Run("no user namespaces", func(t *testing.T) {
		t.Parallel()
		run(t, "-deny=create", suite, "-test.v", "-test.run=^TestProgram$").CheckEnded(t, 0, `PASS: TestProgram`)
	})
	t.Run("refused", func(t *testing.T) {
		t.Parallel()
		run(t, "-hide="+fusermount.Path(), suite, "-test.run=^TestProgram$").CheckEnded(t, 1, `make the mounts of a namespace private: permission denied`, `install the package fuse3`)
		run(t, "-hide=/dev/fuse", "-deny=create", suite, "-test.run=^TestProgram$").CheckEnded(t, 1, `chmod 0666 /dev/fuse`)
	})
	t.Run("a plan that needs a disk", func(t *testing.T) {
		t.Parallel()
		dir, err := os.MkdirTemp(filepath.Dir(suite), "plans")
		plans := filepath.Join(dir, "testdata/dist/TestExplore")
		if err = cmp.Or(err, os.Chmod(dir, 0o755), os.MkdirAll(plans, 0o755),
			os.WriteFile(filepath.Join(plans, "plan.json"), []byte(`{"version": 2, "seed": 1, "tries": 1, "steps": [{"kind": "power-off", "nodes": ["all"]}]}`), 0o644)); err != nil {
			t.Fatal(err)
		}
		locked := func(policy string) *e2e.Run {
			script := `cd "$0" && DIST_FALLBACK_UNAVAILABLE=$1 DIST_CI_UNAVAILABLE=$1 DIST_REPORT=$HOME "$2" '-test.run=^TestExplore$/plan' && cat "$HOME"/*.json`
			return run(t, "-hide=/dev/fuse", "-deny=create", "/bin/sh", "-c", script, dir, policy, suite)
		}
		locked("fail").CheckEnded(t, 1, `cannot be executed on this machine.*--device /dev/fuse --cap-add SYS_ADMIN`, `unavailable = "skip"`)
		locked("skip").CheckEnded(t, 0, `plan.json is skipped because of .*cannot be executed on this machine`, `"skipped"`)
	})
	t.Run("doctor", func(t *testing.T) {
		t.Parallel()
		r := run(t, path(t, e2e.Distkit), "doctor")
		if wrong := r.Wrong(`ok +disks .*\n +mounted with fusermount3, because .*permission denied`); wrong != nil {
			t.Errorf("%s\n%s", wrong, &r.Out)
		}
	})
}
