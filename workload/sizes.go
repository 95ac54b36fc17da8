package workload

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

const maxValueSize = 1 << 20

// ValueSizes varies the size of the values of a [Register], a [Set], a [Queue] or a [Stream], up to limit bytes (from 32 to 1 MiB).
// Each value is then padded with letters, and has to be read back with all of them. Some bugs of a storage engine need a
// record that spans sectors or pages, so try 10,000. A Stream pads only its first 2,000 values, each with a single repeated
// letter.
func ValueSizes(limit int) Option {
	return func(o *options) {
		o.driver.ValueSize = limit
		o.require(32 <= limit && limit <= maxValueSize, "ValueSizes(%d): pass a number of bytes from 32 to %d", limit, maxValueSize)
	}
}

// sizes gives each value its own padding, which follows from its number. The zero sizes pads nothing.
type sizes struct {
	limit int
	seed  uint64
}

func sizesOf(o clients.Options) sizes { return sizes{o.ValueSize, o.Seed} }

// draw returns the size of a value, and the source of its letters. Half of the sizes are uniform, and half spread evenly over
// the orders of magnitude.
func (s sizes) draw(v oplog.Value) (int, *rand.Rand) {
	r := rand.New(rand.NewPCG(s.seed, uint64(v)))
	if r.IntN(2) == 0 {
		return 1 + r.IntN(s.limit), r
	}
	return int(math.Pow(float64(s.limit), r.Float64())), r
}

// padLetters are no part of a number or of an item. They are drawn at random, or a store might compress them away.
const padLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

// pad returns the text of a value with its padding.
func (s sizes) pad(v oplog.Value, text string) string {
	if s.limit == 0 {
		return text
	}
	b := []byte(text)
	for size, r := s.draw(v); len(b) < size; {
		b = append(b, padLetters[r.IntN(len(padLetters))])
	}
	return string(b)
}

// unpad is the inverse of pad, for texts that are a prefix and a number. If the padding is damaged, the result is a short text
// that no client has written.
func (s sizes) unpad(prefix, got string) string {
	text := strings.TrimRight(got, padLetters)
	if !strings.HasPrefix(text, prefix) && anyItem.MatchString(text) { // of another workload, with its own padding
		return text
	}
	if s.limit == 0 || got == "" {
		return got
	}
	if v, _ := strconv.Atoi(strings.TrimPrefix(text, prefix)); got != s.pad(oplog.Value(v), text) {
		return fmt.Sprintf("%d bytes: %.100s", len(got), got)
	}
	return text
}
