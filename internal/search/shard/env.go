package shard

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Environment returns the variables that make each search of a test binary run until it has used up budget or found the given
// number of different failures, and store its result below dir.
func Environment(budget time.Duration, failures int, dir string) []string {
	return []string{
		"DIST_EXPLORE=" + budget.String(), "DIST_EXPLORE_FAILURES=" + strconv.Itoa(failures),
		"DIST_ARTIFACTS_DIR=" + dir, "DIST_ARTIFACTS_KEEP=failed",
	}
}

// EnvList makes each call of explore.Run only print its name. distkit search counts the searches in this way, since one test may
// have a search in each of its subtests.
const EnvList = "_DIST_LIST_SEARCHES"

const listed = "dist: a search: "

// Enlist prints the name of a search, and returns true, if EnvList is set.
func Enlist(test string) bool {
	if os.Getenv(EnvList) == "" {
		return false
	}
	fmt.Printf("\n%s%s\n", listed, test)
	return true
}

// Listed returns the names that Enlist has printed.
func Listed(output string) (tests []string) {
	for line := range strings.Lines(output) {
		if test, ok := strings.CutPrefix(line, listed); ok {
			tests = append(tests, strings.TrimSpace(test))
		}
	}
	return tests
}
