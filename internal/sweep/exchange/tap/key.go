package tap

import (
	"fmt"
	"hash/crc32"
	"slices"
)

// A Key identifies a [Turn], an exchange to break, across processes, each of which has its own recordings.
type Key struct {
	Hash       uint32 // of the server's group and the request's command
	Size       int    // in bytes, if the request has no command
	Occurrence int    // among the turns with the same Hash and Size, from 1
	Place      Place
}

const keyFormat = "%08x.%d.%d"

func (k Key) String() string {
	return fmt.Sprintf(keyFormat, k.Hash, k.Size, k.Occurrence) + k.Place.Suffix()
}

// ParseKey reads the result of Key.String.
func ParseKey(text string) (k Key, ok bool) {
	_, k.Place = CutPlace(text)
	_, err := fmt.Sscanf(text, keyFormat, &k.Hash, &k.Size, &k.Occurrence)
	return k, err == nil && k.Occurrence > 0 && k.String() == text
}

// hash returns the Hash of a key for a command on the turn's route.
func (t *Turn) hash(concernsID bool, command string) uint32 {
	return crc32.ChecksumIEEE(fmt.Appendln(nil, t.Group, t.OfClient(), concernsID, command))
}

// class returns a turn's key without an occurrence.
func (s *Script) class(t *Turn) Key {
	command := s.name(t.Exchange).command()
	k := Key{Hash: t.hash(t.concernsID(), command)}
	if command == "" {
		k.Size = t.Size
	}
	return k
}

// near returns the turns whose class is k, apart from a size difference of up to slack bytes. The regular turns come first, and
// so have the same positions in each sweep.
func (s *Script) near(k Key, slack int) []*Turn {
	ordered := movedToEnd(s.Turns, func(t *Turn) bool { return !t.Regular })
	return slices.DeleteFunc(ordered, func(t *Turn) bool {
		class := s.class(t)
		return class.Hash != k.Hash || abs(class.Size-k.Size) > slack
	})
}

// Key returns the key of one of the script's turns.
func (s *Script) Key(t *Turn) Key {
	k := s.class(t)
	k.Occurrence = slices.Index(s.near(k, sizeSlack[1]), t) + 1
	if form := t.Form(); form != 0 {
		k.Place = Place{form, slices.Index(s.withForm(form), t) + 1}
	}
	return k
}

// withForm returns the turns that have a form, in the order of near.
func (s *Script) withForm(form uint32) []*Turn {
	ordered := movedToEnd(s.Turns, func(t *Turn) bool { return !t.Regular })
	return slices.DeleteFunc(ordered, func(t *Turn) bool { return t.Form() != form })
}

// Substitute returns the turn in the place of a key; nil if there is none, or if the key's own turn is there.
func (s *Script) Substitute(k Key) *Turn {
	turns := s.withForm(k.Place.Form)
	if k.Place.Form == 0 || len(turns) < k.Place.Occurrence || len(s.near(k, sizeSlack[1])) >= k.Occurrence {
		return nil
	}
	return turns[k.Place.Occurrence-1]
}

// Find returns the turn with a key, if any, followed by the other turns that the key could mean if a size has shifted, or
// parallel requests have changed places.
//
// A key may also be from a sweep that did not know the protocol. It then names a whole read, by its text or else by its size.
func (s *Script) Find(k Key) (found []*Turn) {
	if turns := s.near(k, sizeSlack[1]); len(turns) >= k.Occurrence {
		found = append(found, turns[k.Occurrence-1])
	}
	for _, t := range s.Turns {
		names := func(command string) bool { return k.Hash == t.hash(true, command) || k.Hash == t.hash(false, command) }
		unparsed := t.protocol != "" && (names(command(t.read)) || names(command(t.text)) || names(""))
		if (unparsed || s.class(t).Hash == k.Hash) && !slices.Contains(found, t) {
			found = append(found, t)
		}
	}
	return found
}
