package sim

import (
	"flag"
	"os"
	"slices"
	"strings"
)

// testFlags returns those flags of this process whose names keep accepts.
func testFlags(keep func(name string) bool) []string {
	return keptFlags(flag.CommandLine, os.Args[1:], keep)
}

// isForTrial accepts -test.short and the package's own flags. The other flags of test frameworks select tests and shape their output,
// and must not change a run.
func isForTrial(name string) bool {
	isFrameworkFlag := strings.HasPrefix(name, "test.") || strings.HasPrefix(name, "ginkgo.")
	return name == "test.short" || !isFrameworkFlag
}

// isForOrdinaryTest also accepts the flags for subtests and specs, which are a part of such a run.
func isForOrdinaryTest(name string) bool {
	return !strings.HasPrefix(name, "test.") || slices.Contains([]string{"test.short", "test.parallel", "test.fullpath"}, name)
}

func keptFlags(defined *flag.FlagSet, args []string, keep func(name string) bool) (own []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
		words := 1
		if f := defined.Lookup(name); f != nil && !hasValue && !isBool(f) {
			words = min(2, len(args))
		}
		if keep(name) {
			own = append(own, args[:words]...)
		}
		args = args[words:]
	}
	return own
}

func isBool(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}
