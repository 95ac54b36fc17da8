package order

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// MaxPreemptions is the most that an order has.
const MaxPreemptions = 2

// An Order determines a run. Without preemptions it is serial. Throughout this package, the requests are numbered 0 and 1.
type Order struct {
	Leader      int // the request that begins
	Preemptions []Point
	// Together says that the exchanges of its two preemptions are released at once.
	Together bool
	// Places are those of the preemptions within their slices. Only the order of a replay command has any; see [Trace.Replay].
	Places [MaxPreemptions]tap.Place
}

// A Point identifies an exchange across runs and processes. The zero Point is the leader's first, whatever that is.
type Point struct {
	Slice      int    // the index of its time slice; see Trace
	Command    uint32 // a hash of the server's group, the label, and whether it has the id
	Occurrence int    // of the command in the slice, from 1
}

const (
	pointFormat  = "%d.%08x.%d"
	togetherMark = "-together"
)

// Complexity is greater for an order that is harder to read, or to replay.
func (o Order) Complexity() int {
	if o.Together {
		return MaxPreemptions + 1
	}
	return len(o.Preemptions)
}

// holdsAtOnce reports whether the leader is held before the servers have seen anything of it.
func (o Order) holdsAtOnce() bool { return slices.Equal(o.Preemptions, []Point{{}}) }

// String returns the order as it stands in a replay command.
func (o Order) String() string {
	parts := []string{strconv.Itoa(o.Leader)}
	for i, p := range o.Preemptions {
		parts = append(parts, fmt.Sprintf(pointFormat, p.Slice, p.Command, p.Occurrence)+o.Places[i].Suffix())
	}
	if o.Together {
		return strings.Join(parts, "-") + togetherMark
	}
	return strings.Join(parts, "-")
}

// Parse reads the result of Order.String.
func Parse(text string) (o Order, ok bool) {
	points, together := strings.CutSuffix(text, togetherMark)
	parts := strings.Split(points, "-")
	if parts[0] == "1" {
		o.Leader = 1
	}
	if len(parts[1:]) > MaxPreemptions {
		return Order{}, false
	}
	for i, part := range parts[1:] {
		var p Point
		part, o.Places[i] = tap.CutPlace(part)
		if _, err := fmt.Sscanf(part, pointFormat, &p.Slice, &p.Command, &p.Occurrence); err != nil {
			return Order{}, false
		}
		o.Preemptions = append(o.Preemptions, p)
	}
	o.Together = together && len(o.Preemptions) == MaxPreemptions
	return o, o.String() == text
}
