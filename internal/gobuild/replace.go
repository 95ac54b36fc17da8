package gobuild

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A released describes the module that a program's package is in, with the directives of its go.mod that the go command honors
// only in the main module.
type released struct {
	path    string
	Exclude []moduleVersion
	Replace []replacement
}

type replacement struct{ Old, New moduleVersion }

// A moduleVersion without a version is every version of a module or, as a replacement, a directory.
type moduleVersion struct{ Path, Version string }

func (m moduleVersion) String() string { return strings.TrimSpace(m.Path + " " + m.Version) }

func (m moduleVersion) quoted() string {
	return strings.TrimSpace(strconv.Quote(m.Path) + " " + m.Version)
}

// findModule downloads the module that has the package at a version, and reads its go.mod.
// replaced maps the paths of modules that the caller replaces to "path@version".
// go get itself cannot come first: a module may require a version that only its replacement has.
func (b *Builder) findModule(ctx context.Context, version string, replaced map[string]string) (*released, error) {
	for _, env := range [][]string{{"GOPROXY=off"}, nil} { // the module cache answers at once
		for _, path := range prefixes(b.Program.Package) {
			cmd := b.Command(ctx, "mod", "download", "-modfile=", "-json", "--", cmp.Or(replaced[path], path+"@"+version))
			cmd.Env = append(cmd.Env, env...)
			out, _ := cmd.Output()
			var module struct{ Dir, GoMod string }
			if json.Unmarshal(out, &module) != nil || module.Dir == "" {
				continue
			}
			if _, err := os.Stat(filepath.Join(module.Dir, strings.TrimPrefix(b.Program.Package, path))); err != nil {
				continue
			}
			r := &released{path: path}
			out, err := b.Command(ctx, "mod", "edit", "-modfile=", "-json", module.GoMod).Output()
			if err == nil {
				err = json.Unmarshal(out, r)
			}
			r.omit(replaced)
			return r, err
		}
	}
	return nil, errors.New("go mod download finds no module that has the package")
}

// prefixes returns the paths that the module of a package may have, the longest first.
func prefixes(path string) (all []string) {
	for ; path != ""; path = path[:max(0, strings.LastIndexByte(path, '/'))] {
		all = append(all, path)
	}
	return all
}

// omit drops the directives about the module itself, which its authors' builds ignore, and about
// the modules that the caller replaces.
func (r *released) omit(replaced map[string]string) {
	drop := func(m moduleVersion) bool { return m.Path == r.path || replaced[m.Path] != "" }
	r.Exclude = slices.DeleteFunc(r.Exclude, drop)
	r.Replace = slices.DeleteFunc(r.Replace, func(d replacement) bool { return drop(d.Old) })
}

// directives returns the lines for another go.mod. A replacement by a directory cannot be among them:
// the directory has a go.mod, and a module's archive leaves out other modules.
func (r *released) directives() (text string) {
	for _, m := range r.Exclude {
		text += fmt.Sprintf("exclude %s\n", m.quoted())
	}
	for _, d := range r.Replace {
		if d.New.Version != "" {
			text += fmt.Sprintf("replace %s => %s\n", d.Old.quoted(), d.New.quoted())
		}
	}
	return text
}

// explain says, for a build that failed, what happened to the replace directives for the relevant modules.
func (r *released) explain(relevant func(path string) bool) (text []string) {
	var applied, ignored []string
	for _, d := range r.Replace {
		line := fmt.Sprintf("  replace %s => %s", d.Old, d.New)
		switch {
		case !relevant(d.Old.Path):
		case d.New.Version == "":
			ignored = append(ignored, line)
		default:
			applied = append(applied, line)
		}
	}
	if len(ignored) > 0 {
		text = append(text, "the likely cause: the go.mod of "+r.path+" replaces modules with directories that its release does not contain, so the versions that it requires were used instead:")
		text = append(text, ignored...)
		text = append(text, "build the program in a checkout of its repository, and name the executable with `command`")
	}
	if len(applied) > 0 {
		text = append(text, "these directives in the go.mod of "+r.path+" were applied:")
		text = append(text, applied...)
	}
	return text
}
