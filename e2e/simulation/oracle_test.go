//go:build linux && (amd64 || arm64)

package simulation

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

var oracle = e2e.Tests("testdata/oracle")

var (
	systemLine = regexp.MustCompile(`verdict of \w+/(\S+): (.*)`)
	bypassLine = regexp.MustCompile(`not checked: \w+/(\S+): .* at \w+\.go:\d+.*\[bypass\]`)
)

// bySystem returns the second group of each match, by its first.
func bySystem(line *regexp.Regexp, out string) map[string]string {
	found := make(map[string]string)
	for _, m := range line.FindAllStringSubmatch(out, -1) {
		found[m[1]] = m[len(m)-1]
	}
	return found
}

// refusesMore reports whether a verdict differs only by writes that have failed, as they do on a server that a restart has replaced.
func refusesMore(got, want string) bool {
	wanted := strings.Fields(want)
	return !slices.ContainsFunc(strings.Fields(got), func(word string) bool { return !slices.Contains(wanted, word) })
}

// A system has the same verdict on embedded nodes as on processes, or else a bypass. The name of a subtest is "FLAW,FAULT;HABITS;METHOD".
func TestProcessesAreTheOracle(t *testing.T) {
	p := newProject(t, oracle)
	play := func(test string) string {
		out, _ := p.command(test, "DIST_SEED=1 DIST_ACCEPT_GAPS=idle").CombinedOutput()
		return string(out)
	}
	var out string
	for _, faults := range []string{"kill", "stop", "power", "pause", "disk", "(cut|sever)", "(delay|isolate)"} { // each trial stays small
		out += play("TestEmbedded/^[a-z]+," + faults)
	}
	want := bySystem(systemLine, play("TestProcesses"))
	verdicts, bypasses := bySystem(systemLine, out), bySystem(bypassLine, out)
	if len(want) != 65 || len(verdicts) != 8*len(want) {
		t.Fatalf("%d systems have a verdict on processes, and %d on embedded nodes\n%s", len(want), len(verdicts), out)
	}
	var lost int
	for system, verdict := range want {
		if isLost := strings.HasPrefix(verdict, "lost"); isLost && strings.HasPrefix(system, "none,") {
			t.Errorf("%s: the correct store loses a value", system)
		} else if isLost {
			lost++
		}
	}
	for name, got := range verdicts {
		parts := strings.Split(name, ";")
		isUnchecked, isSound, twin := bypasses[name] != "", !strings.Contains(name, "*"), parts[0]+";"+parts[1]+";0"
		switch {
		case isUnchecked && isSound:
			t.Errorf("%s: a sound harness has a bypass", name)
		case !isUnchecked && got != want[parts[0]] && (isSound || !refusesMore(got, want[parts[0]])):
			t.Errorf("%s: %s, but %s on processes", name, got, want[parts[0]])
		case isUnchecked != (bypasses[twin] != ""):
			t.Errorf("%s: the name of the method decides about a bypass", name)
		}
	}
	t.Logf("%d of %d systems lose a value; %d of %d embedded runs are not checked", lost, len(want), len(bypasses), len(verdicts))
	if lost == 0 || len(bypasses) == 0 {
		t.Error("the systems test nothing")
	}
}
