// Package known reads and extends the file in which a team lists the failures that it has accepted for now. The file is a stored
// format.
package known

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/vary"
)

// A Failure is an entry of the file.
type Failure struct {
	Package string `toml:"package"`
	Test    string `toml:"test"` // with its subtests; "" for TestMain
	Reason  string `toml:"reason"`

	// These are its finding.Identity.
	Signature string   `toml:"signature"`
	Code      []string `toml:"code,omitempty"`

	// These are the flags of the trial that has had it. Without a Seed, it has occurred on real Go.
	Seed    uint64      `toml:"seed,omitempty"`
	Run     string      `toml:"run,omitempty"`
	Skip    string      `toml:"skip,omitempty"`
	Shuffle string      `toml:"shuffle,omitempty"`
	With    []vary.Kind `toml:"with,omitempty"`
	Without []vary.Kind `toml:"without,omitempty"`
}

// Covers reports whether a failure of the entry's test is the one that it accepts.
func (f Failure) Covers(id finding.Identity) bool { return f.identity().Covers(id) }

func (f Failure) identity() finding.Identity {
	return finding.Identity{Signature: f.Signature, Code: f.Code}
}

type file struct {
	Failures []Failure `toml:"failure"`
}

// Read returns the entries of a file. The error wraps fs.ErrNotExist if there is none, and otherwise says what to mend.
func Read(name string) ([]Failure, error) {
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
	if i := slices.IndexFunc(all.Failures, func(f Failure) bool { return f.Package == "" || f.Signature == "" }); i >= 0 {
		return nil, fmt.Errorf("%s: entry %d lacks its package or its signature: delete it, and add the failure with -accept", name, i+1)
	}
	return all.Failures, nil
}

const header = "# Failures that do not fail distkit simulate -known. Say why in \"reason\", and delete an entry once it is fixed.\n"

// Add appends entries to a file, which it creates if need be. It masks their secrets, since the file is committed. What the user
// has written there stays as it is.
func Add(name string, failures []Failure) error {
	failures = slices.Clone(failures)
	for i, f := range failures {
		id := f.identity().Masked()
		failures[i].Signature, failures[i].Code = id.Signature, id.Code
	}
	text, err := toml.Marshal(file{failures})
	if err != nil {
		return fmt.Errorf("add to the known failures: %w", err)
	}
	text = append([]byte("\n"), text...)
	info, err := os.Stat(name)
	size := int64(0)
	if errors.Is(err, fs.ErrNotExist) {
		text = append([]byte(header), text...)
	} else if err == nil {
		size = info.Size()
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
