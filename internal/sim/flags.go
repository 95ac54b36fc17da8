package sim

import (
	"flag"
	"os"
	"strings"
)

// testFlags returns the flags of this process that the simulated test gets.
func testFlags() []string { return ownFlags(flag.CommandLine, os.Args[1:]) }

// ownFlags returns -test.short and the package's own flags among some arguments. The other flags of test frameworks select tests
// and shape their output, and must not change a run.
func ownFlags(defined *flag.FlagSet, args []string) (own []string) {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[0], "-"), "=")
		words := 1
		if f := defined.Lookup(name); f != nil && !hasValue && !isBool(f) {
			words = min(2, len(args))
		}
		isFrameworkFlag := strings.HasPrefix(name, "test.") || strings.HasPrefix(name, "ginkgo.")
		if name == "test.short" || !isFrameworkFlag {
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
