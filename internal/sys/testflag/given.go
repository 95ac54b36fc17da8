package testflag

import (
	"flag"
	"os"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
)

// Given returns the words of those flags on the command line whose names keep accepts.
func Given(keep func(name string) bool) []string { return given(flag.CommandLine, os.Args[1:], keep) }

// IsOwn reports whether a flag is the package's own, and not one of a test framework.
func IsOwn(name string) bool {
	return !strings.HasPrefix(name, "test.") && !strings.HasPrefix(name, "ginkgo.")
}

func given(defined *flag.FlagSet, args []string, keep func(name string) bool) (own []string) {
	for len(args) > 0 {
		name, _, hasValue, isFlag := goflags.SplitFlag(args[0])
		if !isFlag {
			break
		}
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
