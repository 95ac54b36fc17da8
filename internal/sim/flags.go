package sim

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sys/testflag"
)

// This file says which flags of this process a simulated one gets.

// isForTrial accepts -test.short and the package's own flags. The other flags of test frameworks select tests and shape their output,
// and must not change a run.
func isForTrial(name string) bool { return name == "test.short" || testflag.IsOwn(name) }

// isForOrdinaryTest also accepts the flags for subtests and specs, which are a part of such a run.
func isForOrdinaryTest(name string) bool { return isForTrial(name) || isForSubtests(name) }

func isForSubtests(name string) bool {
	return strings.HasPrefix(name, "ginkgo.") || slices.Contains([]string{"test.parallel", "test.fullpath"}, name)
}
