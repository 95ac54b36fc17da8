package repo_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sys/simulated"
)

// A user's first simulated build compiles all that these packages import, so they must not import what no trial can run.
func TestSimulationLeavesOutWhatCannotRun(t *testing.T) {
	roots := []string{".", "./disk", "./explore"}
	forbidden := []string{
		module + "internal/cluster/disk/fusefs",
		module + "internal/search/campaign",
		module + "internal/search/shrink",
		module + "internal/sim",
		module + "internal/sim/simbuild",
		module + "internal/sim/suite",
		module + "internal/sim/toolchain",
		"github.com/hanwen/go-fuse/v2/fuse",
	}
	list := exec.Command("go", append([]string{"list", "-deps", "-tags=" + simulated.Tag, `-f={{.ImportPath}} {{join .Imports " "}}`}, roots...)...)
	list.Dir, list.Env = root, append(os.Environ(), "GOOS=linux", "GOARCH=amd64", "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil || !strings.Contains(string(out), module+"internal/sim/machine") {
		t.Fatalf("go list: %v; want the simulator in:\n%s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		for _, imported := range fields[1:] {
			if slices.Contains(forbidden, imported) && !slices.Contains(forbidden, fields[0]) {
				t.Errorf("%s imports %s in a simulation: move that import to a file with the constraint !%s", fields[0], imported, simulated.Tag)
			}
		}
	}
}
