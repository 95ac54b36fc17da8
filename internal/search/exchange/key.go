package exchange

import (
	"fmt"
	"hash/crc32"
	"math"
	"slices"
)

// A Key identifies a [Turn], an exchange to break, across processes, each of which has its own recordings.
type Key struct {
	Hash       uint32 // of the server's group and the request's command
	Size       int    // in bytes, if the request has no command
	Occurrence int    // among the turns with the same Hash and Size, from 1
}

const keyFormat = "%08x.%d.%d"

func (k Key) String() string { return fmt.Sprintf(keyFormat, k.Hash, k.Size, k.Occurrence) }

// ParseKey reads the result of Key.String.
func ParseKey(text string) (k Key, ok bool) {
	_, err := fmt.Sscanf(text, keyFormat, &k.Hash, &k.Size, &k.Occurrence)
	return k, err == nil && k.Occurrence > 0 && k.String() == text
}

// class returns the turn's key without an occurrence.
func (t *Turn) class() Key {
	text := command(t.text)
	k := Key{Hash: crc32.ChecksumIEEE(fmt.Appendln(nil, t.Group, t.OfClient(), t.concernsID(), text))}
	if text == "" {
		k.Size = t.Size
	}
	return k
}

// near returns the turns whose class is k, apart from a size difference of up to slack bytes. The regular turns come first, and
// so have the same positions in each sweep.
func (s *Script) near(k Key, slack int) []*Turn {
	ordered := movedToEnd(s.Turns, func(t *Turn) bool { return !t.Regular })
	return slices.DeleteFunc(ordered, func(t *Turn) bool {
		class := t.class()
		return class.Hash != k.Hash || abs(class.Size-k.Size) > slack
	})
}

// Key returns the key of one of the script's turns.
func (s *Script) Key(t *Turn) Key {
	k := t.class()
	k.Occurrence = slices.Index(s.near(k, sizeSlack[1]), t) + 1
	return k
}

// Find returns the turn with a key, if any, followed by the other turns that the key could mean if a size has shifted.
func (s *Script) Find(k Key) (found []*Turn) {
	if turns := s.near(k, sizeSlack[1]); len(turns) >= k.Occurrence {
		found = append(found, turns[k.Occurrence-1])
	}
	for _, t := range s.near(k, math.MaxInt) {
		if k.Size > 0 && !slices.Contains(found, t) {
			found = append(found, t)
		}
	}
	return found
}
