//go:build linux && amd64

package simulation

import (
	"flag"
	"os/exec"
	"path/filepath"
	"testing"
)

var emulator = flag.String("emulator", "", "the command that runs a program for arm64, and all that it starts")

func TestARM64(t *testing.T) {
	if *emulator == "" {
		t.Skip("needs -emulator; see .ci/nightly")
	}
	native := newProject(t, searches)
	binary := filepath.Join(t.TempDir(), "simulation.test")
	build := exec.Command("go", "test", "-c", "-vet=off", "-o", binary)
	build.Dir = searches.Dir()
	build.Env = append(build.Environ(), "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	emulated := native
	emulated.instead = []string{*emulator, binary}

	found := native.run("TestGamble", "DIST_SEED=1 DIST_EXPLORE=10m DIST_EXPLORE_SHRINK=1ns", 1, fingerprint.String())
	emulated.run("TestGamble", "", 1, `the saved plan fails, after 1 try`, fingerprint.FindString(found))
	// The five seeds of a default run may miss this race.
	found = native.run("TestWay", "WAY=yield DIST_SEED=1 DIST_EXPLORE=10m DIST_EXPLORE_SHRINK=0", 1, fingerprint.String(), replayCommand.String())
	seed := replayCommand.FindStringSubmatch(found)[1]
	emulated.run("TestWay", seed+" WAY=yield DIST_EXPLORE_SHRINK=0", 1, fingerprint.FindString(found))

	emulated.run("TestDefaultSites|TestLargeVariables|TestNemesis", "DIST_SIMULATE=twice", 0, `5 trials`)
	emulated.run("TestMisbehave", "WAY=spin DIST_EXPLORE_SHRINK=0", 1, `a goroutine is spinning`)
	emulated.run("TestMisbehave", "WAY=memory DIST_EXPLORE_SHRINK=0", 1, `outgrown the limit`)
}
