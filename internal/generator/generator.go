package generator

import (
	"context"
	"fmt"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/requirement"
)

// Options say where to look and how to load. The zero value means the package
// in the current directory, in the environment of this process.
type Options struct {
	Dir      string   // directory that patterns are relative to; "": the current one
	Env      []string // environment of the go command; nil: that of this process
	Tags     string   // build tags, separated by commas, as go build -tags takes them
	File     string   // a file that is in the build: the tags that takes are added; "": none
	Lenient  bool     // pass over errors of the compiler that have nothing to do with package dist
	Patterns []string // packages, as go test names them, or files of packages; none: "."

	// Unmatched, if not nil, is called for each pattern that matches no package.
	Unmatched func(pattern string)
}

// A Package is one directory: the package, its external test package, and what
// the bootstrap files of the two should be.
type Package struct {
	Dir   string // absolute
	Path  string // import path, without _test; "" if nothing had to be loaded
	Tests []Test // of the package first, then of its external test package
	Files []File // every file that is, or should be, a bootstrap; by path

	// Findings are what distvet reports about the package, and what leaves its plan
	// in no doubt: no reason to stop.
	Findings Errors

	// Warnings are about the distributed.toml that holds for the package. Where several
	// packages have it in common, the first has them.
	Warnings Errors

	config *config.Config // nil if it is not the same for everyone
}

// A Test is a test that needs a cluster: what it needs, and for what reason.
type Test struct {
	requirement.Test
	Package string         // import path, with _test for the external test package
	Pos     token.Position // of the directive or call that decided it; Filename is relative to Options.Dir where it lies below
	Why     string
}

// A File is what one bootstrap file is and what it should be.
type File struct {
	Path string // absolute
	Old  []byte // what is on disk; nil if nothing is
	New  []byte // what should be; nil if nothing should
}

// Stale reports whether the file on disk is not what it should be. Only what the
// compiler reads counts: line endings, comments, and the order of imports are up to
// the tools of its repository.
func (f *File) Stale() bool {
	if f.Old == nil || f.New == nil {
		return (f.Old == nil) != (f.New == nil)
	}
	return !sameCode(f.Old, f.New)
}

// Overlay returns what has to be laid over the files on disk for them to be as
// they should: contents by absolute path, nil for a file that should not be.
// It is empty when nothing is stale.
func Overlay(pkgs []*Package) map[string][]byte {
	over := make(map[string][]byte)
	for _, p := range pkgs {
		for i := range p.Files {
			if f := &p.Files[i]; f.Stale() {
				over[f.Path] = f.New
			}
		}
	}
	return over
}

// Generate returns the packages among those the patterns name that have, or
// should have, bootstrap files, sorted by directory. Nothing on disk changes.
//
// Mistakes in the packages are returned as [Errors]. A package that has any is
// left out, the others are complete all the same. Any other error means that
// nothing could be found out at all.
func Generate(ctx context.Context, opts Options) ([]*Package, error) {
	dir, err := filepath.Abs(opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("find the directory to work in: %w", err)
	}
	env := opts.Env
	if env == nil {
		env = os.Environ()
	}
	patterns := opts.Patterns
	if len(patterns) == 0 {
		patterns = []string{"."}
	}

	s := newScanner(dir, env)
	if err := s.scan(ctx, patterns); err != nil {
		return nil, err
	}
	for _, p := range patterns {
		if !s.matched[p] && opts.Unmatched != nil {
			opts.Unmatched(p)
		}
	}
	if unsure := s.unsure(); len(unsure) > 0 {
		if env, err = fetch(ctx, dir, env, unsure); err != nil {
			return nil, err
		}
		s = newScanner(dir, env)
		if err := s.scan(ctx, patterns); err != nil {
			return nil, err
		}
	}
	if opts.File != "" {
		s.named = append(s.named, absolute(dir, opts.File))
	}
	g := &generation{dir: dir, env: env, tags: opts.Tags, files: s.named, lenient: opts.Lenient, errors: s.errors}

	// Directories whose bootstraps nobody can need any more are settled without
	// loading anything.
	var toLoad []*directory
	for _, d := range s.found() {
		foreign := d.foreign()
		for _, f := range foreign {
			g.errors.add(token.Position{Filename: f.path, Line: 1, Column: 1},
				"not written by distgen, which needs this name: rename or remove the file")
		}
		switch {
		case len(foreign) > 0 || d.unread:
		case d.asks || d.atStake():
			toLoad = append(toLoad, d)
		case len(d.bootstraps) > 0:
			g.packages = append(g.packages, &Package{Dir: d.path, Files: d.files(nil, nil)})
		}
	}
	if len(toLoad) > 0 {
		if err := g.load(ctx, toLoad, s.helpers()); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(g.packages, func(a, b *Package) int { return strings.Compare(a.Dir, b.Dir) })
	if err := g.errors.list(dir); err != nil {
		return g.packages, err
	}
	g.warn() // now that all tests are known
	return g.packages, nil
}

// A generation is the work of one call of Generate.
type generation struct {
	dir      string // absolute
	env      []string
	tags     string
	files    []string // that are in the build, absolute
	lenient  bool
	packages []*Package
	errors   errorList
}
