package crashes

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// bug is "repair", "sync" or "half", or else the store is correct.
var bug = os.Getenv("BUG")

// A store is a log with a line for each write.
type store struct {
	log    *os.File
	values map[string]string
	broken error // after a failed write, nobody knows what the disk holds
}

func open(dir string) (*store, error) {
	log, err := os.OpenFile(filepath.Join(dir, "log"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(log.Name())
	if err != nil {
		return nil, err
	}
	whole := data[:bytes.LastIndexByte(data, '\n')+1]
	switch {
	case len(whole) == len(data):
	case bug == "repair":
		err = os.WriteFile(log.Name(), whole, 0o600)
	case bug == "half": // takes a torn line for a whole one
		whole = append(data, '\n')
	default:
		err = log.Truncate(int64(len(whole)))
	}
	if err == nil { // after a failed sync, some of it may be only in memory
		_, err = log.Write(whole)
	}
	s := &store{log: log, values: make(map[string]string)}
	for line := range strings.Lines(string(whole)) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		s.values[key] = value
	}
	return s, cmp.Or(err, syncDir(dir))
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func (s *store) Get(key string) string { return s.values[key] }
func (s *store) Close() error          { return s.log.Close() }

func (s *store) Put(key, value string) error {
	if s.broken != nil {
		return s.broken
	}
	if _, s.broken = fmt.Fprintf(s.log, "%s=%s\n", key, value); s.broken != nil {
		return s.broken
	}
	if s.broken = s.log.Sync(); s.broken != nil && bug == "sync" {
		s.broken = s.log.Sync()
	}
	if s.broken == nil {
		s.values[key] = value
	}
	return s.broken
}
