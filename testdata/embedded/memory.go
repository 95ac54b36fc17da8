package embedded

import (
	"slices"
	"sync"
)

// This file has a server whose log and inbox are in memory, and outlast it, as in many harnesses of Raft.

// A Memory stands for a disk.
type Memory struct {
	mu     sync.Mutex
	values []string
}

// Add adds a value.
func (m *Memory) Add(value string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.values = append(m.values, value)
}

// Values returns what has been added.
func (m *Memory) Values() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.values)
}

// A Replica adds to its memory what arrives in its inbox, and what is proposed.
type Replica struct {
	memory    *Memory
	proposals chan request
}

// NewReplica starts a replica.
func NewReplica(memory *Memory, inbox <-chan string) *Replica {
	r := &Replica{memory, make(chan request)}
	go func() {
		for {
			select {
			case value := <-inbox:
				memory.Add(value)
			case p := <-r.proposals:
				memory.Add(p.value)
				p.done <- nil
			}
		}
	}()
	return r
}

// Propose has the replica's own goroutine add a value.
func (r *Replica) Propose(value string) error {
	p := request{value, make(chan error, 1)}
	r.proposals <- p
	return <-p.done
}

// Write adds a value on the caller's goroutine.
func (r *Replica) Write(value string) error {
	r.memory.Add(value)
	return nil
}
