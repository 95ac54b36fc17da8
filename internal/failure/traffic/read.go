package traffic

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/distkit/dist/internal/text/plural"
)

// Limits of what is read. They are above what Save writes.
const (
	maxBytes = 64 << 20
	maxNotes = 10
	maxTime  = 1 << 52 // nanoseconds; sums of such times do not overflow
)

// Load returns the record in the directory of a run, which is empty if there is none. Of a damaged file it returns what can be
// read, with a note. The texts are as in the file: make them safe before showing them.
func Load(dir string) (r Record) {
	if dir == "" {
		return r
	}
	if err := r.read(filepath.Join(dir, FileName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Notes = append(r.Notes, fmt.Sprintf("Messages are missing: %s: %v.", FileName, err))
	}
	slices.SortStableFunc(r.Messages, func(a, b Message) int { return cmp.Compare(a.At, b.At) })
	return r
}

func (r *Record) read(name string) error {
	info, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() { // a named pipe would block, and a link may lead anywhere
		return errors.New("not a regular file")
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()

	lines := bufio.NewScanner(io.LimitReader(f, maxBytes))
	lines.Scan()
	var h header
	if json.Unmarshal(lines.Bytes(), &h) != nil || h.Schema != schema {
		return fmt.Errorf("its first line does not declare schema %s", schema)
	}
	r.Notes = h.Notes[:min(len(h.Notes), maxNotes)]
	damaged := 0
	for lines.Scan() {
		var m Message
		switch {
		case json.Unmarshal(lines.Bytes(), &m) != nil, !m.isValid():
			damaged++
		case len(r.Messages) == Max:
			return fmt.Errorf("it has more than %d", Max)
		default:
			r.Messages = append(r.Messages, m)
		}
	}
	if damaged > 0 {
		return fmt.Errorf("%s damaged", plural.Either(damaged, "line is", "lines are"))
	}
	return lines.Err()
}

func (m *Message) isValid() bool {
	hasValidTimes := m.Dur >= 0 && max(m.At.Abs(), m.Dur) < maxTime
	return hasValidTimes && m.Label != "" && slices.Contains([]Fate{OnTime, Late, Lost, Pending}, m.Fate)
}
