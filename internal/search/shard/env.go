package shard

import (
	"fmt"
	"os"
	"strings"
)

// EnvList makes each call of explore.Run only print its name. distkit search counts them in this way, since one
// test may have a search in each of its subtests.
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

// CountListed returns how many names Enlist has printed.
func CountListed(output string) int { return strings.Count(output, "\n"+listed) }
