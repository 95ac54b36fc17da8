//go:build !distsim

package gotest

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/sys/untracked"
)

// A home is the directory that contains a package's testdata. go test starts the binary in that directory, but a
// binary built with go test -c may be started anywhere.
type home struct {
	dir     string // relative to source.WorkDir
	guessed bool   // dir is only a guess: the package may have plans elsewhere
}

var packageHome = sync.OnceValue(func() home {
	inRepository, builtIn := source.PackageDir(packagePath()), ""
	for _, f := range stack.Callers() {
		if strings.HasSuffix(f.File, "_test.go") && filepath.IsAbs(f.File) {
			builtIn = filepath.Dir(f.File)
		}
	}
	return findHome(source.WorkDir, inRepository, builtIn)
})

// findHome chooses among the working directory, the package's directory in the repository that contains the working
// directory, and the directory in which the binary was built. The last two may be "".
func findHome(workDir, inRepository, builtIn string) home {
	hasPlans := func(dir string) bool { return dir != "" && len(untracked.List(filepath.Join(dir, corpus.Root))) > 0 }
	hasTests := func(dir string) bool {
		return slices.ContainsFunc(untracked.List(dir), func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	}
	dir := workDir
	switch {
	case hasPlans(inRepository):
		dir = inRepository
	case hasPlans(workDir) && (inRepository == "" || !hasTests(workDir)): // otherwise the plans belong to another package
	case inRepository != "":
		dir = inRepository
	case hasPlans(builtIn):
		dir = builtIn
	default:
		return home{dir: ".", guessed: !hasTests(workDir) && !hasTests(builtIn)}
	}
	relative, err := filepath.Rel(workDir, dir)
	return home{dir: cmp.Or(relative, "."), guessed: err != nil}
}
