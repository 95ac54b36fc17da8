//go:build linux && (amd64 || arm64)

package simulation

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/goflags"
)

func TestReplaysTravel(t *testing.T) {
	p := newProject(t, searches)
	fingerprints := func(p project, env string) []string {
		p.putPlan("TestMachine", faultplan.File{Plan: faultplan.Plan{Seed: 1}})
		return regexp.MustCompile(`fingerprint [0-9a-f]{16}`).FindAllString(p.run("TestMachine/plan", env, 0), -1)
	}
	home := fingerprints(p, "TZ=UTC")
	p.dir = filepath.Join(p.dir, "a", "deeper checkout")
	abroad := fingerprints(p, "TZ=Asia/Kolkata GODEBUG=cpu.aes=off,cpu.fma=off")
	if len(home) == 0 || !slices.Equal(home, abroad) {
		t.Errorf("at home: %q\nabroad:  %q", home, abroad)
	}
}

func TestDeadProcessesFreeTheirMemory(t *testing.T) {
	p := newProject(t, searches)
	p.run("TestDeadMemory", "DIST_SEED=1", 0, `1 trial.*simulated`)
	p.run("TestDeadSleepers", "DIST_SEED=1", 0, `1 trial.*simulated`)
}

func TestNodesStartAtDifferentTimes(t *testing.T) {
	newProject(t, searches).run("TestStartTimes", "", 0, `5 trials`)
}

// An overlay stands for an edit of the sources after go test -c.
func TestOutdatedBinaryIsNotSimulated(t *testing.T) {
	p := newProject(t, searches)
	original := filepath.Join(searches.Dir(), "vary_test.go")
	edited := filepath.Join(p.dir, "edited.go")
	overlay := filepath.Join(p.dir, "overlay.json")
	text, err := os.ReadFile(original)
	text = bytes.Replace(text, []byte("balance == 2"), []byte("balance != 0"), 1)
	if err := errors.Join(err, os.WriteFile(edited, text, 0o600), goflags.Overlay{original: edited}.Write(overlay)); err != nil {
		t.Fatal(err)
	}
	cmd := p.command("TestVary", "WAY=yield DIST_SIMULATE=on")
	cmd.Env = append(cmd.Env, "GOFLAGS="+goflags.Join([]string{"-overlay=" + overlay}), "XDG_CACHE_HOME="+p.dir, "GOCACHE="+goCache(t))
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Error("the test has passed")
	}
	wantText(t, out, `the test binary was built from other sources`)
}

func goCache(t *testing.T) string {
	out, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}
