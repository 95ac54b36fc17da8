package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"

	sm "github.com/lni/dragonboat/v3/statemachine"
)

// A write is an entry of the log. With Old, it is a compare-and-swap.
type write struct {
	Key, Value string
	Old        *string
}

// A digest is both the query for a replica's state and the answer.
type digest struct {
	Applied uint64
	Hash    string
}

// A store is the state machine. Dragonboat does the locking.
type store struct {
	Applied uint64 // writes, not entries
	Values  map[string]string
	Sum     uint32 // of all writes: in Values, later ones would hide that replicas have diverged
}

func newStore(_, _ uint64) sm.IStateMachine { return &store{Values: make(map[string]string)} }

// Update returns the value 1 if it has written.
func (s *store) Update(entry []byte) (sm.Result, error) {
	var w write
	if err := json.Unmarshal(entry, &w); err != nil {
		return sm.Result{}, err
	}
	s.Applied, s.Sum = s.Applied+1, crc32.Update(s.Sum, crc32.IEEETable, entry)
	if w.Old != nil && *w.Old != s.Values[w.Key] {
		return sm.Result{}, nil
	}
	s.Values[w.Key] = w.Value
	return sm.Result{Value: 1}, nil
}

// Lookup takes a key or a digest.
func (s *store) Lookup(query any) (any, error) {
	if key, ok := query.(string); ok {
		return s.Values[key], nil
	}
	sorted, err := json.Marshal(s)
	return digest{s.Applied, fmt.Sprintf("%.8x", sha256.Sum256(sorted))}, err
}

func (s *store) SaveSnapshot(w io.Writer, _ sm.ISnapshotFileCollection, _ <-chan struct{}) error {
	return json.NewEncoder(w).Encode(s)
}

func (s *store) RecoverFromSnapshot(r io.Reader, _ []sm.SnapshotFile, _ <-chan struct{}) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	*s = store{}
	return json.Unmarshal(data, s)
}

func (s *store) Close() error { return nil }
