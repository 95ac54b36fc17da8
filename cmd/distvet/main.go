package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis/multichecker"

	"github.com/distkit/dist/analyzer"
	"github.com/distkit/dist/cmd/internal/vettool"
	"github.com/distkit/dist/internal/sys/goflags"
)

// multichecker tells by the arguments whether go vet is calling. It is not
// singlechecker so that the analyzer's flags keep their prefix under go vet,
// where they stand beside go vet's own.
func main() {
	if asked, err := vettool.Identify(os.Args[1:], "distvet", os.Stdout); asked {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if dir, err := os.Getwd(); err == nil {
		os.Setenv("GOFLAGS", goflags.Loadable(os.Getenv("GOFLAGS"), dir))
	}
	warnUnmatched(os.Args[1:])
	multichecker.Main(analyzer.Analyzer)
}

// warnUnmatched passes on the go command's warnings about wildcards that match no package. multichecker drops them, and
// complains only if no pattern matches.
func warnUnmatched(args []string) {
	wildcards := slices.DeleteFunc(slices.Clone(args), func(arg string) bool {
		return strings.HasPrefix(arg, "-") || !strings.Contains(arg, "...") || strings.HasSuffix(arg, ".cfg")
	})
	if len(args) < 2 || len(wildcards) == 0 {
		return
	}
	out, _ := exec.Command("go", append([]string{"list", "-e", "-find", "--"}, wildcards...)...).CombinedOutput() // loading reports errors
	for line := range strings.Lines(string(out)) {
		if strings.HasSuffix(line, " matched no packages\n") {
			fmt.Fprint(os.Stderr, "distvet: ", strings.TrimPrefix(line, "go: "))
		}
	}
}
