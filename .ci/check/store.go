package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A verdict is how a step has ended.
type verdict string

const (
	passed  verdict = "passed"
	failed  verdict = "failed"
	skipped verdict = "skipped" // it has not failed, but has left out a check, or has passed no test
)

// A record is the result of running a step.
type record struct {
	Step      string
	Verdict   verdict
	Ended     time.Time
	Wall, CPU time.Duration
	Skips     []skip
}

// A store keeps records and logs in the user's cache, where all checkouts share them. Several runs may use it at once.
type store struct{ dir string }

// maxAge is how long the store keeps a file. It also bounds how long a pass outlives a change that no key covers.
const maxAge = 30 * 24 * time.Hour

// openStore creates the store if there is none, and removes its old files.
func openStore() (store, error) {
	cache, err := os.UserCacheDir()
	s := store{filepath.Join(cache, "dist-ci")}
	if err == nil {
		err = os.MkdirAll(s.dir, 0o700)
	}
	if err != nil {
		return store{}, fmt.Errorf("open the records of earlier runs: %w; set XDG_CACHE_HOME to a directory that you can write", err)
	}
	entries, _ := os.ReadDir(s.dir)
	for _, entry := range entries {
		if info, err := entry.Info(); err == nil && time.Since(info.ModTime()) > maxAge {
			os.RemoveAll(filepath.Join(s.dir, entry.Name()))
		}
	}
	return s, nil
}

// timingKey is the key of a step's latest pass, whatever its inputs were. That record only says how long the step takes.
func timingKey(step, budget string) string {
	return fmt.Sprintf("timing-%x", sha256.Sum256([]byte(step+"\n"+budget)))
}

func (s store) file(key string) string { return filepath.Join(s.dir, key+".record") }

// checksum includes the key, so that a record is not valid under another.
func checksum(key string, body []byte) []byte {
	return fmt.Appendf(nil, "%x", sha256.Sum256(append([]byte(key), body...)))
}

// load returns the record under a key, or the zero record if it is missing or damaged.
func (s store) load(key string) (r record) {
	data, _ := os.ReadFile(s.file(key))
	sum, body, _ := bytes.Cut(data, []byte("\n"))
	if !bytes.Equal(sum, checksum(key, body)) || json.Unmarshal(body, &r) != nil {
		return record{}
	}
	return r
}

// save replaces the record under a key. It need not be atomic: a part of a record fails its checksum.
func (s store) save(key string, r record) error {
	body, err := json.MarshalIndent(r, "", "\t")
	if err == nil {
		err = s.forget(key) // even if the disk is full, a failure has to replace a pass
	}
	if err != nil {
		return err
	}
	return os.WriteFile(s.file(key), fmt.Appendf(checksum(key, body), "\n%s", body), 0o600)
}

// checkSpace fails if the store is full. Logs and lists of skips are then incomplete, and so no verdict can be trusted.
func (s store) checkSpace() error {
	probe, err := os.CreateTemp(s.dir, "*.probe")
	if err == nil {
		_, err = probe.Write(make([]byte, 64<<10))
		err = errors.Join(err, probe.Close(), os.Remove(probe.Name()))
	}
	if err != nil {
		return fmt.Errorf("keep the output of a step: %w; free some space, or set XDG_CACHE_HOME to another directory", err)
	}
	return nil
}

func (s store) forget(key string) error { return os.RemoveAll(s.file(key)) }
