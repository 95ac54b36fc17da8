package simbuild

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/trouble"
)

// This file finds the packages of a Suite that go test refuses to build. It asks go test itself, which knows its analyzers and has
// their results in its cache. go vet passes other flags to them, so it would not share those entries.

// skipLinker is a -toolexec that writes an empty file in place of each binary. The go command never caches a test binary, so linking
// is most of the cost of a test that does not run.
const skipLinker = `case "$1 $2" in
*"/link -o") : >"$3" ;;
*) exec "$@" ;;
esac
`

// checkUnlinked is like check, but does not find the errors of the linker.
func (s *suiteBuild) checkUnlinked(ctx context.Context, packages []*SuitePackage) error {
	if s.hasToolexec() {
		return s.check(ctx, packages)
	}
	script := filepath.Join(s.Dir, "skip-linker.sh")
	if err := os.WriteFile(script, []byte(skipLinker), 0o600); err != nil {
		return s.user.Fail("check the packages", err)
	}
	return s.check(ctx, packages, "-toolexec="+goflags.Join([]string{"/bin/sh", script}))
}

func (s *suiteBuild) hasToolexec() bool {
	return goflags.Value(s.user.Options.Flags.Args, "toolexec") != ""
}

// mayNotLink reports whether go test may fail to link a package that has passed checkUnlinked. It will not if the same files have
// been linked for the simulation, in the same way.
func (s *suiteBuild) mayNotLink(p *SuitePackage) bool {
	if !p.HasTests || p.Rejection != "" || s.hasToolexec() {
		return false
	}
	return p.Executable == "" || goflags.IsOn(s.user.Options.Flags.Args, "buildmode") || s.sources.mayGain(p) || s.sources.mayLose(p)
}

// check sets the Rejection of some packages. It runs go test with some more flags, and starts no test binary.
func (s *suiteBuild) check(ctx context.Context, packages []*SuitePackage, flags ...string) error {
	if len(packages) == 0 {
		return nil
	}
	b := s.user
	own := []string{"test", "-json", "-exec=true", "-failfast=false", "-vet=" + s.Vet}
	cmd := b.Command(ctx, slices.Concat(own, b.Options.Flags.Args, flags, pathsOf(packages))...)
	cmd.Env = append(cmd.Env, "GODEBUG="+b.Options.Getenv("GODEBUG")+",gotestjsonbuildtext=0")
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	rejections := parseRejections(out)
	for _, p := range packages {
		rejection, hasVerdict := rejections[p.Path]
		switch {
		case !hasVerdict:
			return b.BuildError(gobuild.Stderr(err), cmp.Or(err, fmt.Errorf("go test has printed no verdict for %s", p.Path)))
		case trouble.Remedy(rejection) != "":
			return trouble.Mark(errors.New("go test " + p.Path + "\n" + rejection))
		}
		p.Rejection = rejection
	}
	return nil
}

// parseRejections reads the output of go test -json. It returns the Rejection of each package that has a verdict.
func parseRejections(out []byte) map[string]string {
	outputs := make(map[string]string)  // by ImportPath, such as "kv_test [kv.test]"
	failed := make(map[string][]string) // the ImportPaths that have failed, by their test binary
	rejections := make(map[string]string)
	for line := range bytes.Lines(out) {
		var e struct{ Action, Package, Test, Output, ImportPath, FailedBuild string }
		if json.Unmarshal(line, &e) != nil || e.Test != "" {
			continue
		}
		switch e.Action {
		case "build-output":
			outputs[e.ImportPath] += e.Output
		case "build-fail":
			if _, binary, ok := strings.Cut(e.ImportPath, " ["); ok {
				failed[binary] = append(failed[binary], e.ImportPath)
			}
		case "pass", "skip", "fail":
			rejections[e.Package] = ""
			if e.FailedBuild == "" {
				continue
			}
			// FailedBuild names only one, although vet may reject both the internal and the external tests.
			var text string
			for _, path := range slices.Compact(slices.Sorted(slices.Values(append(failed[e.Package+".test]"], e.FailedBuild)))) {
				text += outputs[path]
			}
			rejections[e.Package] = cmp.Or(text, e.FailedBuild+" does not build\n")
		}
	}
	return rejections
}
