// Package known reads and extends the file in which a team lists the failures that it has accepted for now. The file is a stored
// format.
package known

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/sys/goflags"
)

type file struct {
	Failures []Entry `toml:"failure"`
}

// InModule returns the file that DIST_KNOWN names, for a process in some directory. go test runs each package in its own, so a relative
// name begins at the root of the module.
func InModule(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(cmp.Or(goflags.Root(dir), dir), name)
}

// Read returns the entries of a file. The error wraps fs.ErrNotExist if there is none, and otherwise says what to repair.
func Read(name string) ([]Entry, error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("read the known failures: %w", err)
	}
	var all file
	err = toml.NewDecoder(bytes.NewReader(bytes.TrimPrefix(text, []byte("\ufeff")))).DisallowUnknownFields().Decode(&all)
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		line, _ := unknown.Errors[0].Position()
		return nil, fmt.Errorf("%s:%d: unknown key %s: correct it, or remove it", name, line, strings.Join(unknown.Errors[0].Key(), "."))
	} else if bad, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := bad.Position()
		return nil, fmt.Errorf("%s:%d: %w: correct the line, or delete its entry and accept the failure again", name, line, err)
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w: correct the file", name, err)
	}
	for i, e := range all.Failures {
		if problem := e.problem(); problem != "" {
			return nil, fmt.Errorf("%s: entry %d %s", name, i+1, problem)
		}
	}
	return all.Failures, nil
}

// problem says what is wrong with an entry, with the remedy; "" if nothing is. One that has only lost its signature, as in a merge,
// must not accept more than before.
func (e Entry) problem() string {
	_, isDate := epoch.Parse(e.Date)
	_, shrunkErr := vary.ParseShrunk(e.Shrunk)
	switch isOfOneFailure := e.Code != nil || e.Detail != "" || e.Messages != nil || e.Seed != 0; {
	case e.Package == "":
		return "lacks its package: add that"
	case e.Signature == "" && (e.Test == "" || isOfOneFailure):
		return "lacks its signature: delete it, and add the failure with -accept; to accept all flakes of a test, give only package, test and reason"
	case e.Date != "" && !isDate:
		return "has a wrong date: it must be " + epoch.Allowed()
	case e.Shrunk != "" && shrunkErr != nil:
		return "has a wrong value for shrunk: delete the entry, and add the failure with -accept"
	}
	return ""
}

const header = "# Failures that do not fail distkit simulate -known. Say why in \"reason\", and delete an entry once it is fixed.\n"

// CheckWritable returns the error that Add would probably have, and changes nothing. A search can take hours.
func CheckWritable(name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if f, err = os.CreateTemp(filepath.Dir(name), ".known-"); err == nil {
			defer os.Remove(f.Name())
			_, err = f.WriteString(header)
		}
	}
	if f != nil {
		f.Close()
	}
	if err != nil {
		return fmt.Errorf("-accept cannot write to %s: %w: name a file in a directory that exists, and that you can write to", name, cmp.Or(errors.Unwrap(err), err))
	}
	return nil
}

// Format returns some entries as a file has them. It masks their secrets, since the file is committed.
func Format(entries []Entry) []byte {
	entries = slices.Clone(entries)
	for i, e := range entries {
		id := e.identity().Masked()
		entries[i].Signature, entries[i].Code, entries[i].Detail = id.Signature, id.Code, id.Detail
	}
	text, _ := toml.Marshal(file{entries}) // plain data
	return text
}

// Add appends entries to a file, which it creates if need be. What the user has written there stays as it is.
func Add(name string, entries []Entry) error {
	text := append([]byte("\n"), Format(entries)...)
	info, err := os.Stat(name)
	size := int64(0)
	if errors.Is(err, fs.ErrNotExist) {
		text = append([]byte(header), text...)
	} else if err == nil {
		size = info.Size()
	}
	if old, _ := os.ReadFile(name); toml.Unmarshal(append(bytes.TrimPrefix(old, []byte("\ufeff")), text...), new(file)) != nil {
		return fmt.Errorf("add to the known failures: %s has no list of [[failure]] tables that could be extended", name)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o666)
	if err != nil {
		return fmt.Errorf("add to the known failures: %w", err)
	}
	if _, err = f.Write(text); err != nil {
		f.Truncate(size) // half an entry would spoil the file
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("add to the known failures: %w", err)
	}
	return nil
}
