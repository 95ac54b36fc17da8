//go:build linux

package failures

import (
	"regexp"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// sharing has the word shared above its package clause.
var sharing = e2e.Tests("testdata/failures/shared")

// servedBy returns the PIDs of the two nodes that a test of sharing has had.
func servedBy(t *testing.T, out, test string) []string {
	t.Helper()
	var pids []string
	for _, match := range regexp.MustCompile(`served by process (\d+)`).FindAllStringSubmatch(e2e.Said(t, out, test), -1) {
		pids = append(pids, match[1])
	}
	if len(pids) != 2 || pids[0] == pids[1] {
		t.Fatalf("%s has had the processes %v, want two\n%s", test, pids, out)
	}
	return pids
}

func TestPackageSharesItsProcesses(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	out := e2e.NewRun(t, sharing, "", "-test.v", "-test.timeout=3m", "-test.run=First|Second").Check(t, 0)
	if first, second := servedBy(t, out, "TestFirst"), servedBy(t, out, "TestSecond"); !slices.Equal(first, second) {
		t.Errorf("the first test has had the processes %v, and the second %v\n%s", first, second, out)
	}
}

func TestExitOfSharedNodeFailsOnlyItsTest(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	out := e2e.NewRun(t, sharing, "", "-test.v", "-test.timeout=3m", "-test.run=First|NodeExits|Next").Check(t, 1,
		`--- PASS: TestFirst `, `--- FAIL: TestNodeExits `, `--- PASS: TestNext `)
	if wrong := e2e.Wrong(e2e.Said(t, out, "TestNodeExits"), `node-2 .*exit`, `status 3`); wrong != nil {
		t.Errorf("%v\n%s", wrong, out)
	}
	first, exits, next := servedBy(t, out, "TestFirst"), servedBy(t, out, "TestNodeExits"), servedBy(t, out, "TestNext")
	if !slices.Equal(first, exits) {
		t.Errorf("the node that has exited was not shared: the tests have had the processes %v and %v", first, exits)
	}
	if slices.ContainsFunc(next, func(pid string) bool { return slices.Contains(exits, pid) }) {
		t.Errorf("the next test has had the processes %v, want none of %v", next, exits)
	}
}
