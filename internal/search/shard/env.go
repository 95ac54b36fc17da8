package shard

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Environment returns the variables that make each search of a test binary run until it has used up budget or found the given
// number of different failures, and store its result below dir. Gaps are left to the merge, since another shard may close them.
func Environment(budget time.Duration, failures int, dir string) []string {
	return []string{
		"DIST_EXPLORE=" + budget.String(), "DIST_EXPLORE_FAILURES=" + strconv.Itoa(failures),
		"DIST_ARTIFACTS_DIR=" + dir, "DIST_ARTIFACTS_KEEP=failed", EnvShard + "=1",
	}
}

// EnvShard makes each search leave its evidence to the merge.
const EnvShard = "_DIST_SHARD"

// EnvList makes each call of explore.Run only print its Call. distkit search counts the searches in this way, since one test may
// have a search in each of its subtests.
const EnvList = "_DIST_LIST_SEARCHES"

const listed = "dist: a search: "

// A Call is one call of explore.Run.
type Call struct {
	Name  string   // of its test, subtest or spec
	Test  string   // the test or subtest to select with -run; for a spec, the test that runs its suite
	Flags []string // for a spec, the flags of the test binary that select it
	At    string   // "kv_test.go:12"
}

// Enlist prints a call, and returns true, if EnvList is set.
func Enlist(c Call) bool {
	if os.Getenv(EnvList) == "" {
		return false
	}
	data, _ := json.Marshal(c) // strings cannot fail
	fmt.Printf("\n%s%s\n", listed, data)
	return true
}

// Listed returns the calls that Enlist has printed.
func Listed(output string) (calls []Call, err error) {
	for line := range strings.Lines(output) {
		if data, ok := strings.CutPrefix(line, listed); ok {
			var c Call
			if json.Unmarshal([]byte(data), &c) != nil {
				return nil, fmt.Errorf("cannot read %q: use the version of distkit that the module requires", strings.TrimSpace(line))
			}
			calls = append(calls, c)
		}
	}
	return calls, nil
}
