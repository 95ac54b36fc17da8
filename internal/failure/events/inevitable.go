package events

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// MergedName is what the output of [Record.Merge] is called in a run's directory.
const MergedName = "merged.log"

// inevitable is the What of the Print that MarkInevitable adds.
const inevitable = "inevitable"

// IsInevitable reports whether an event is the mark of [MarkInevitable].
func (e *Event) IsInevitable() bool { return e.Kind == Print && e.What == inevitable }

// MarkInevitable adds the moment at which its failure became inevitable to the closed recording of a trial. It returns that moment on
// the report's clock, which is negative before the trial's history begins.
func MarkInevitable(dir string, at time.Time) (time.Duration, error) {
	name := filepath.Join(dir, FileName)
	r, err := Open(name)
	if err != nil {
		return 0, err
	}
	var own []int
	for i, e := range r.Events {
		if e.Test != "" || e.Cluster != "" {
			own = append(own, i)
		}
	}
	since := max(at.Sub(r.Header.Start), Begin(r.Events, own)) // an earlier mark would move the clock's origin
	mark := Event{Kind: Print, What: inevitable, At: since, Text: "from here on, the failure is inevitable"}
	if i := slices.IndexFunc(r.Events, func(e Event) bool { return e.Kind == Test }); i >= 0 {
		mark.Test, mark.Cluster = r.Events[i].Test, r.Events[i].Cluster
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(mark), f.Close()); err != nil {
		return 0, fmt.Errorf("add an event: %w", err)
	}
	r.Events = append(r.Events, mark)
	var merged bytes.Buffer
	r.Merge(&merged)
	return since - Zero(r.Events, own), os.WriteFile(filepath.Join(dir, MergedName), merged.Bytes(), 0o600)
}
