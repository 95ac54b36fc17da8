//go:build linux

package main

import (
	"crypto/sha256"
	"embed"
	"fmt"
	"go/build"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// added has the files that are added to a package, below its import path. They compile only there, so their names end in .txt.
//
//go:embed added
var added embed.FS

// An edit replaces a piece of source text. It adds no line, so stack traces keep their positions.
type edit struct {
	anchor, replacement string
	repeated            bool   // the anchor may occur any number of times; otherwise exactly once in its package
	arch                string // the only GOARCH that has the anchor, or ""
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

// since returns its edits from a release of Go on. This program is built by the toolchain that it edits.
func since(release string, edits ...edit) []edit {
	if !slices.Contains(build.Default.ReleaseTags, release) {
		return nil
	}
	return edits
}

// until returns its edits before a release of Go.
func until(release string, edits ...edit) []edit {
	if since(release, edits...) != nil {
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
	for _, f := range addedTo(pkg, "") {
		state = append(state, f.text...)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(state))
}

// addedTo returns the added files of a package, as if they were in dir.
func addedTo(pkg, dir string) (files []*file) {
	names, _ := fs.Glob(added, path.Join("added", pkg, "*.txt"))
	for _, name := range names {
		text, _ := added.ReadFile(name)
		files = append(files, &file{filepath.Join(dir, strings.TrimSuffix(path.Base(name), ".txt")), string(text), true})
	}
	return files
}

// editPackage applies the edits of a package to its files, and returns them with the added ones. It fails if an anchor is missing
// or ambiguous.
func editPackage(pkg, goarch string, files []*file) ([]*file, error) {
	for _, e := range edits[pkg] {
		if e.arch != "" && e.arch != goarch {
			continue
		}
		found := 0
		for _, f := range files {
			if n := strings.Count(f.text, e.anchor); n > 0 {
				found += n
				f.text, f.changed = strings.ReplaceAll(f.text, e.anchor, e.replacement), true
			}
		}
		isAmbiguous := found > 1 && !e.repeated
		if found == 0 || isAmbiguous {
			return nil, fmt.Errorf("edit package %s: its source has %q %d times: use an unmodified release of Go, or upgrade github.com/distkit/dist", pkg, e.anchor, found)
		}
	}
	return append(files, addedTo(pkg, filepath.Dir(files[0].path))...), nil
}

// restoreMain undoes the renaming of a program's package, so that its types print as they do in a real process.
func restoreMain(files []*file) {
	for _, f := range files {
		f.text, f.changed = strings.Replace(f.text, "distsim_main", "main", 1), true
	}
}
