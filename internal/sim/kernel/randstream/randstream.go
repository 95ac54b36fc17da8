// Package randstream gives each line that draws random numbers a stream of its own. So a line that is added changes no other's numbers, and
// a trial can be run again with other numbers at just one line, which shows whether its failure needs them.
//
// It uses no map, which would draw from the numbers of the test's process.
package randstream

import (
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/distkit/dist/internal/failure/stack"
)

// A Kind says what the numbers are for. The runtime has the same values.
type Kind int

// The kinds.
const (
	Number Kind = iota // of math/rand, crypto/rand or hash/maphash
	Map                // where an iteration begins
	Select             // which of the ready cases is chosen
	Clock              // a generator is seeded with the time; the stream changes that seed only in a Reroll
)

// An ID names a stream by its function, and not by its line, so that it survives edits.
type ID uint32

// IsOfSetUp reports whether the stream is used in a set-up that several trials share.
func (id ID) IsOfSetUp() bool { return id&1 != 0 }

// A Stream has the random numbers of one line.
type Stream struct {
	ID   ID
	Kind Kind
	At   stack.Frame
}

// A Reroll gives some streams other numbers. Each Salt gives them different ones.
type Reroll struct {
	Salt    uint64
	Streams []ID
}

// A Set has the streams of a trial, or of a shared set-up. The zero Set has none yet.
type Set struct {
	Seed    uint64
	Reroll  Reroll
	IsSetUp bool

	all []*rolled
}

type rolled struct {
	Stream
	callee   string
	isListed bool
	state    uint64
}

// Stream returns the state of the generator for a call of some function. It returns nil for a Clock that is left as it is. mayMatter
// is false if the callee has the same result for any numbers, as when it sorts a map.
func (s *Set) Stream(kind Kind, at stack.Frame, callee string, mayMatter bool) *uint64 {
	d := s.find(kind, at, callee)
	d.isListed = d.isListed || mayMatter
	if kind == Clock && !slices.Contains(s.Reroll.Streams, d.ID) {
		return nil
	}
	return &d.state
}

// find returns a stream, which it adds if there is none.
func (s *Set) find(kind Kind, at stack.Frame, callee string) *rolled {
	namesakes := 0
	for _, d := range s.all {
		if d.Kind == kind && d.At.Function == at.Function && d.callee == callee {
			if d.At.Line == at.Line {
				return d
			}
			namesakes++
		}
	}
	id := ID(crc32.ChecksumIEEE([]byte(at.Function+" "+callee+" "+strconv.Itoa(int(kind))+" "+strconv.Itoa(namesakes)))) &^ 1
	if s.IsSetUp {
		id |= 1
	}
	seed := s.Seed
	if slices.Contains(s.Reroll.Streams, id) {
		seed += s.Reroll.Salt * 0x9e3779b97f4a7c15
	}
	var hash rand.PCG
	hash.Seed(seed, uint64(id))
	d := &rolled{Stream: Stream{id, kind, at}, callee: callee, state: hash.Uint64()}
	s.all = append(s.all, d)
	return d
}

// Rolled returns the streams that may have mattered so far, in the order of their first use.
func (s *Set) Rolled() (streams []Stream) {
	for _, d := range s.all {
		if d.isListed {
			streams = append(streams, d.Stream)
		}
	}
	return streams
}
