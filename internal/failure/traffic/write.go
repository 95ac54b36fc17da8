package traffic

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"

	"github.com/distkit/dist/internal/failure/events"
)

const (
	// FileName is the name of the file in a run's directory.
	FileName = "messages.jsonl"
	// Max is the most messages that a file has.
	Max = 100_000

	schema = "dist.messages/1"
)

// A header is the first line of a file.
type header struct {
	Schema string   `json:"schema"`
	Notes  []string `json:"notes,omitempty"`
}

// Save adds a record to the directory of a run, unless it has no messages. Its times count from origin.
func Save(dir string, origin time.Time, r Record) error {
	if len(r.Messages) == 0 {
		return nil
	}
	start, err := startOf(dir)
	if err != nil {
		return fmt.Errorf("save messages: %w", err)
	}
	h := header{Schema: schema, Notes: slices.Clone(r.Notes)}
	kept := thin(r.Messages, Max)
	if n := len(r.Messages) - len(kept); n > 0 {
		h.Notes = append(h.Notes, fmt.Sprintf("The record is cut off: it lacks %d messages, the oldest of the most frequent kinds.", n))
	}
	var b bytes.Buffer
	lines := json.NewEncoder(&b) // it cannot fail: this is plain data
	lines.Encode(h)
	for _, m := range kept {
		m.At += origin.Sub(start)
		if m.HasOperation() {
			m.Op.Call += origin.Sub(start)
		}
		lines.Encode(m)
	}
	return os.WriteFile(filepath.Join(dir, FileName), b.Bytes(), 0o600)
}

// startOf returns the time from which the events of a run count.
func startOf(dir string) (time.Time, error) {
	f, err := os.Open(filepath.Join(dir, events.FileName))
	if err != nil {
		return time.Time{}, err
	}
	defer f.Close()
	var h events.Header
	err = json.NewDecoder(f).Decode(&h)
	return h.Start, err
}

// thin returns up to limit messages: the latest of each kind, so that an hour of heartbeats cannot displace one late request.
func thin(all []Message, limit int) (kept []Message) {
	type kind struct {
		label string
		fate  Fate
	}
	remaining := make(map[kind]int)
	for _, m := range all {
		remaining[kind{m.Label, m.Fate}]++
	}
	quota := sort.Search(limit, func(quota int) bool {
		sum := 0
		for _, n := range remaining {
			sum += min(n, quota+1)
		}
		return sum > limit
	})
	for _, m := range all {
		k := kind{m.Label, m.Fate}
		if remaining[k] <= max(quota, 1) {
			kept = append(kept, m)
		}
		remaining[k]--
	}
	return kept[max(len(kept)-limit, 0):] // there may be more kinds than that
}
