package order

import (
	"fmt"
	"strconv"
	"strings"
)

// MaxPreemptions is the most that an order has.
const MaxPreemptions = 2

// An Order determines a run. Without preemptions it is serial. Throughout this package, the requests are numbered 0 and 1.
type Order struct {
	Leader      int // the request that begins
	Preemptions []Point
}

// A Point identifies an exchange across runs and processes.
type Point struct {
	Slice      int    // the index of its time slice; see Trace
	Command    uint32 // a hash of the server's group, the label, and whether it has the id
	Occurrence int    // of the command in the slice, from 1
}

const pointFormat = "%d.%08x.%d"

// String returns the order as it stands in a replay command.
func (o Order) String() string {
	parts := []string{strconv.Itoa(o.Leader)}
	for _, p := range o.Preemptions {
		parts = append(parts, fmt.Sprintf(pointFormat, p.Slice, p.Command, p.Occurrence))
	}
	return strings.Join(parts, "-")
}

// Parse reads the result of Order.String.
func Parse(text string) (o Order, ok bool) {
	parts := strings.Split(text, "-")
	if parts[0] == "1" {
		o.Leader = 1
	}
	for _, part := range parts[1:] {
		var p Point
		if _, err := fmt.Sscanf(part, pointFormat, &p.Slice, &p.Command, &p.Occurrence); err != nil {
			return Order{}, false
		}
		o.Preemptions = append(o.Preemptions, p)
	}
	return o, o.String() == text
}
