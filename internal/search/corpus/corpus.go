// Package corpus stores the saved plans of a test, as testdata/fuzz stores the inputs of a fuzz test. The files
// belong to the user, and this package never loses the user's edits.
package corpus

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/text/clip"
)

// Root is the directory that holds all saved plans of a package, relative to the package's directory.
var Root = filepath.Join("testdata", "dist")

// maxName is the longest name that file systems accept, in bytes.
const maxName = 255

// Dir returns the directory of a test's plans, relative to its package. A subtest's directory is inside its parent's. Characters
// that some file system or a module's zip file would refuse are escaped, and a name that is too long ends in a hash.
func Dir(test string) string {
	dir := Root
	for part := range strings.SplitSeq(test, "/") {
		var b strings.Builder
		for i, r := range part {
			if unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune("_-+=,#()", r) || r == '.' && i > 0 && i < len(part)-1 {
				b.WriteRune(r)
			} else {
				fmt.Fprintf(&b, "%%%02X", r)
			}
		}
		name := b.String()
		if len(name) > maxName {
			sum := sha256.Sum256([]byte(part))
			name = fmt.Sprintf("%s~%x", clip.Prefix(name, maxName/4), sum[:8])
		}
		dir = filepath.Join(dir, name)
	}
	return dir
}

// A Corpus is the plans of one test.
type Corpus struct {
	Base string // the absolute path that Dir and the paths of entries are relative to
	Dir  string
}

// An Entry is one file of a Corpus.
type Entry struct {
	faultplan.File
	Path string
	Err  error // why the file is not a valid plan, with the line and the remedy

	written string // the Sum of the contents that this process last wrote to the file
	tries   int    // the number of tries that the user has chosen; 0 if none
}

// Name returns the name of the entry's subtest, as package testing spells it.
func (e *Entry) Name() string {
	return strings.ReplaceAll(strings.TrimSuffix(filepath.Base(e.Path), ".json"), " ", "_")
}

// Edited reports whether a user may have changed any part of the file other than "known".
func (e *Entry) Edited() bool { return e.Checksum != e.Sum() }

// List reads all plans. Any file counts, so that a renamed plan is not silently dropped, except hidden files,
// backups and notes in Markdown.
func (c Corpus) List() (all []*Entry, err error) {
	files, err := os.ReadDir(c.abs(c.Dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		if name := f.Name(); !f.IsDir() && name[0] != '.' && !strings.HasSuffix(name, "~") && !strings.HasSuffix(name, ".md") {
			all = append(all, c.read(filepath.Join(c.Dir, name)))
		}
	}
	return all, err
}

func (c Corpus) abs(path string) string { return filepath.Join(c.Base, path) }

func (c Corpus) read(path string) *Entry {
	dir, name := filepath.Split(path)
	file, err := faultplan.Read(os.DirFS(c.abs(dir)), name)
	if err != nil {
		err = fmt.Errorf("%s%w", dir, err) // err begins with the file's name
	}
	return &Entry{File: file, Path: path, Err: err}
}

// Add saves a plan in a new file.
func (c Corpus) Add(file faultplan.File) (*Entry, error) {
	file = file.Masked()
	file.Checksum = file.Sum()
	name := faultplan.File{Plan: file.Plan, Identity: file.Identity}.Sum()
	e := &Entry{File: file, Path: c.unused(filepath.Join(c.Dir, name), ".json"), written: file.Checksum}
	if err := file.Write(c.abs(e.Path)); err != nil {
		return nil, err
	}
	return e, nil
}

// unused returns a path that no file has: stem and suffix, with a number between them if need be.
func (c Corpus) unused(stem, suffix string) string {
	path := stem + suffix
	for n := 2; ; n++ {
		if _, err := os.Lstat(c.abs(path)); err != nil {
			return path
		}
		path = fmt.Sprintf("%s-%d%s", stem, n, suffix)
	}
}

// Update replaces the plan of an entry with a better plan for the same failure. It reads the file again, and keeps its "known"
// mark. If the file is Edited, Update also keeps its "failure" and "tries", and first makes a backup, whose path it returns. It
// fails if the file is gone, or has become malformed.
func (c Corpus) Update(e *Entry, file faultplan.File) (backup string, err error) {
	now := c.read(e.Path)
	if now.Err != nil {
		return "", now.Err
	}
	if now.Edited() && now.Sum() != e.written {
		if now.Tries != shrink.UnmeasuredTries {
			e.tries = now.Tries
		}
		backup = c.unused(e.Path, "~")
		if err := c.copy(e.Path, backup); err != nil {
			return "", err
		}
	}
	if now.Known != "" {
		file.Known, file.Identity = now.Known, now.Identity
	}
	if now.Edited() {
		file.Failure, file.Tries = now.Failure, cmp.Or(e.tries, file.Tries)
	} else {
		file.Checksum = file.Sum()
	}
	file = file.Masked()
	if err := file.Write(c.abs(e.Path)); err != nil {
		return backup, err
	}
	e.File, e.written = file, file.Sum()
	return backup, nil
}

func (c Corpus) copy(from, to string) error {
	text, err := os.ReadFile(c.abs(from))
	if err != nil {
		return err
	}
	return os.WriteFile(c.abs(to), text, 0o644)
}
