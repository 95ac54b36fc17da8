package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A policy is what a checkout must stay compatible with, and what it may add.
type policy struct {
	releases []release
	planned  []string // directories that may become importable; "dir/..." is all below dir
	moves    []move
}

type release struct {
	commit       string
	upgradeGuide string // the page that lists accepted breaks; "" if there are none
}

// check returns the violations of the policy by the working tree at root, sorted.
func (p policy) check(root string, systems []string) ([]string, error) {
	l := newLoader(systems)
	current, err := l.load(root)
	if err != nil {
		return nil, err
	}
	var problems, released []string
	for _, r := range p.releases {
		old, err := r.load(l, root)
		if err != nil {
			return nil, err
		}
		released = append(released, old.dirs...)
		accepted, err := r.accepted(root)
		if err != nil {
			return nil, err
		}
		stale := maps.Clone(accepted)
		for _, b := range compare(old, current) {
			b.name = p.releasedName(b.name)
			delete(stale, b.key())
			if !accepted[b.key()] {
				problems = append(problems, fmt.Sprintf("since %.7s: %s: %s", r.commit, b.name, b.message))
			}
		}
		// A stale row would let a restored name disappear again.
		for key := range stale {
			problems = append(problems, fmt.Sprintf("%s: %q is not a break: delete it from the table", r.upgradeGuide, key))
		}
	}
	for _, dir := range current.dirs {
		if !slices.Contains(released, dir) && !p.plans(dir) {
			problems = append(problems, fmt.Sprintf("new importable package %s: move it under internal/, or plan it in .ci/api/main.go", dir))
		}
	}
	slices.Sort(problems)
	return slices.Compact(problems), nil
}

// releasedName returns the name by which users know a member of a moved package. apidiff calls a
// method that was added to an interface by its present package.
func (p policy) releasedName(name string) string {
	for _, m := range p.moves {
		if member, ok := strings.CutPrefix(name, m.to+"."); ok {
			return m.from + "." + member
		}
	}
	return name
}

func (p policy) plans(dir string) bool {
	return slices.ContainsFunc(p.planned, func(pattern string) bool {
		prefix, below := strings.CutSuffix(pattern, "...")
		return dir == pattern || below && strings.HasPrefix(dir, prefix)
	})
}

// unpack calls use with a temporary directory that has the release's files, from the history of the repository at root.
func (r release) unpack(root string, use func(dir string) error) error {
	dir, err := os.MkdirTemp("", "dist-api-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	archive := filepath.Join(dir, "release.tar")
	if out, err := exec.Command("git", "-C", root, "archive", "-o", archive, r.commit).CombinedOutput(); err != nil {
		return fmt.Errorf("read release %.7s: %w: %s; in a shallow clone, run git fetch --unshallow", r.commit, err, bytes.TrimSpace(out))
	}
	if out, err := exec.Command("tar", "-xf", archive, "-C", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("unpack release %.7s: %w: %s", r.commit, err, out)
	}
	return use(dir)
}

// load reads the release's API from the history of the repository at root.
func (r release) load(l *loader, root string) (a *api, err error) {
	err = r.unpack(root, func(dir string) (err error) {
		if a, err = l.load(dir); err != nil {
			return fmt.Errorf("release %.7s: %w", r.commit, err)
		}
		return nil
	})
	return a, err
}

var (
	breakRow = regexp.MustCompile("(?m)^\\| (`[^|\n]+`) \\| (added|changed|removed) \\| [^|\\s]")
	codeSpan = regexp.MustCompile("`([^`]+)`")
)

// accepted returns the keys of the breaks in the upgrade guide. The guide is the only
// list, so that no break is accepted without an upgrade step. Its rows have the form
//
//	| `dir.Name`, `dir.Type.Method` | removed | the step |
func (r release) accepted(root string) (map[string]bool, error) {
	if r.upgradeGuide == "" {
		return nil, nil
	}
	page, err := os.ReadFile(filepath.Join(root, r.upgradeGuide))
	if err != nil {
		return nil, err
	}
	keys := make(map[string]bool)
	for _, row := range breakRow.FindAllStringSubmatch(string(page), -1) {
		for _, name := range codeSpan.FindAllStringSubmatch(row[1], -1) {
			keys[breakage{name[1], row[2]}.key()] = true
		}
	}
	return keys, nil
}
