package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
)

// A Journal is a file of JSON records, one on each line. It is not safe for concurrent use.
type Journal[R any] struct {
	name string
	f    *os.File
}

// OpenJournal replays the records, and drops a torn tail.
func OpenJournal[R any](dir string, apply func(R)) *Journal[R] {
	name := filepath.Join(dir, "journal")
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	Must(err)
	data, err := io.ReadAll(f)
	Must(err)
	size := 0
	for line := range bytes.Lines(data) {
		var r R
		if line[len(line)-1] != '\n' || json.Unmarshal(line, &r) != nil {
			break
		}
		apply(r)
		size += len(line)
	}
	Must(errors.Join(f.Truncate(int64(size)), f.Sync(), syncDir(dir)))
	return &Journal[R]{name, f}
}

// Append adds a record, and returns once it is durable.
func (j *Journal[R]) Append(r R) {
	Must(json.NewEncoder(j.f).Encode(r))
	Must(j.f.Sync())
}

// Replace atomically replaces all records with r.
func (j *Journal[R]) Replace(r R) {
	f, err := os.OpenFile(j.name+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC|os.O_APPEND, 0o600)
	Must(err)
	Must(j.f.Close())
	j.f = f
	j.Append(r)
	Must(os.Rename(f.Name(), j.name))
	Must(syncDir(filepath.Dir(j.name)))
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
