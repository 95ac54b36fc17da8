//go:build unix

package inside

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
)

// record measures what an event costs, and what a write of its line would.
func record(t *testing.T) {
	dir := t.TempDir()
	r := events.New(events.Header{})
	if err := r.Open(filepath.Join(dir, events.FileName)); err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	e := events.Event{At: 123456789, Kind: events.CallDone, Dur: 60_000, Test: "TestLeaderSurvivesCrash", Cluster: "xn3og344rczvr5mi-2", Node: "node-2", What: "raft.propose", Outcome: events.OK, Bytes: 128}
	r.Add(e)
	b, err := os.ReadFile(r.File())
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := bytes.Cut(b, []byte("\n"))
	line = bytes.TrimRight(line, "\x00")
	f, err := os.Create(filepath.Join(dir, "floor"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const n = 2000
	each := func(do func() error) func() ([]float64, error) {
		return func() ([]float64, error) {
			start := time.Now()
			for range n {
				if err := do(); err != nil {
					return nil, err
				}
			}
			return []float64{since(start) / n}, nil
		}
	}
	inTurns(t, each(func() error { r.Add(e); return nil }), each(func() error { _, err := f.Write(line); return err }))
	if err := r.Err(); err != nil {
		t.Fatal(err)
	}
}
