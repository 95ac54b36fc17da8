//go:build linux

package main

import (
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"go/build"
	"go/version"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// added has the files that are added to a package, below its import path. They compile only there, so their names end in .txt.
//
//go:embed added
var added embed.FS

// rules is added to the runtime too.
//
//go:embed rules/sim_rules.go
var rules string

// An edit replaces a piece of source text. It adds no line, so stack traces keep their positions.
type edit struct {
	anchor, replacement string
	repeated            bool   // the anchor may occur any number of times; otherwise exactly once in its package
	arch                string // the only GOARCH that has the anchor, or ""
	needsRace           bool   // it applies only under -race
}

// A target says what a package is compiled for.
type target struct {
	goarch string
	isRace bool
}

func replace(anchor, with string) edit { return edit{anchor: anchor, replacement: with} }
func replaceAll(anchor, with string) edit {
	return edit{anchor: anchor, replacement: with, repeated: true}
}
func before(anchor, text string) edit { return replace(anchor, text+"; "+anchor) }
func after(anchor, text string) edit  { return replace(anchor, anchor+text) }

// onEntry adds a statement to the start of the function with a signature.
func onEntry(signature, statement string) edit {
	return after("\nfunc "+signature+" {", " "+statement+";")
}

func onAMD64(e edit) edit {
	e.arch = "amd64"
	return e
}

// isSince reports whether the edited Go is a release, or a later one. This program is built by the toolchain that it edits.
func isSince(release string) bool { return slices.Contains(build.Default.ReleaseTags, release) }

// changedIn returns the text that Go's source has before a release, or the one that it has from then on.
func changedIn(release, earlier, later string) string {
	if isSince(release) {
		return later
	}
	return earlier
}

// since returns its edits from a release of Go on.
func since(release string, edits ...edit) []edit {
	if !isSince(release) {
		return nil
	}
	return edits
}

// until returns its edits before a release of Go.
func until(release string, edits ...edit) []edit {
	if isSince(release) {
		return nil
	}
	return edits
}

// A file is a source file of the package that is being compiled.
type file struct {
	path, text string
	changed    bool
}

func readFile(name string) (*file, error) {
	name, err := filepath.Abs(name)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(name)
	return &file{path: name, text: string(text)}, err
}

func editedPackages() []string { return slices.Sorted(maps.Keys(edits)) }

// keyOf returns a hash of all changes to a package.
func keyOf(pkg string) string {
	state := fmt.Append(nil, edits[pkg])
	if pkg == "runtime" {
		state = fmt.Append(state, raceAssembly)
	}
	for _, f := range addedTo(pkg, "") {
		state = append(state, f.text...)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(state))
}

// addedTo returns the added files of a package, as if they were in dir. One with a name such as sim_go1.28.go is added from that
// release on.
func addedTo(pkg, dir string) (files []*file) {
	names, _ := fs.Glob(added, path.Join("added", pkg, "*.txt"))
	for _, name := range names {
		base := strings.TrimSuffix(path.Base(name), ".txt")
		if release := strings.TrimSuffix(strings.TrimPrefix(base, "sim_"), ".go"); version.IsValid(release) && !isSince(release) {
			continue
		}
		text, _ := added.ReadFile(name)
		files = append(files, &file{filepath.Join(dir, base), renamed(string(text)), true})
	}
	if pkg == "runtime" {
		files = append(files, &file{filepath.Join(dir, "sim_rules.go"), strings.Replace(rules, "\npackage rules\n", "\npackage runtime\n", 1), true})
	}
	return files
}

// editPackage applies the edits of a package to its files, and returns them with the added ones. Of those, sim_race.go and
// sim_norace.go depend on -race.
func editPackage(pkg string, t target, files []*file) ([]*file, error) {
	own := slices.DeleteFunc(slices.Clone(edits[pkg]), func(e edit) bool { return e.arch != "" && e.arch != t.goarch || e.needsRace && !t.isRace })
	unwanted := "sim_race.go"
	if t.isRace {
		unwanted = "sim_norace.go"
	}
	more := slices.DeleteFunc(addedTo(pkg, filepath.Dir(files[0].path)), func(f *file) bool { return filepath.Base(f.path) == unwanted })
	return append(files, more...), apply(own, pkg, files)
}

// apply returns an error with a line for each anchor that is missing or ambiguous.
func apply(list []edit, pkg string, files []*file) error {
	var failures []error
	for _, e := range list {
		found := 0
		for _, f := range files {
			if n := strings.Count(f.text, e.anchor); n > 0 {
				found += n
				f.text, f.changed = strings.ReplaceAll(f.text, e.anchor, e.replacement), true
			}
		}
		isAmbiguous := found > 1 && !e.repeated
		if found == 0 || isAmbiguous {
			failures = append(failures, misfit(pkg, fmt.Sprintf("has %q %d times, so an edit does not apply", e.anchor, found)))
		}
	}
	return errors.Join(failures...)
}

// misfit returns the error for a package that the edits do not fit. Package sim knows the words of that for the standard library,
// which it takes for a limit of all tests.
func misfit(pkg, problem string) error {
	if !isStandard(pkg) {
		return fmt.Errorf("package %s %s: use another version of it, or upgrade github.com/distkit/dist", pkg, problem)
	}
	return fmt.Errorf("%s cannot be simulated, because its package %s %s", runtime.Version(), pkg, problem)
}

// isStandard reports whether an edited package comes with Go.
func isStandard(pkg string) bool { return !strings.Contains(pkg, ".") }

// restoreMain undoes the renaming of a program's package, so that its types print as they do in a real process.
func restoreMain(_ string, _ target, files []*file) ([]*file, error) {
	for _, f := range files {
		f.text, f.changed = strings.Replace(f.text, "distsim_main", "main", 1), true
	}
	return files, nil
}
