package delay

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MostDelay is the sum of the delays of one run, at most. Real servers answer that late.
const MostDelay = 400 * time.Millisecond

// A Visitor is the goroutines of one role at one site.
type Visitor struct{ Site, Role uint32 }

// A Delay stops one goroutine, once.
type Delay struct {
	Visitor
	Arrival int // of that visitor during the test, from 1
	Length  time.Duration
}

// A Plan has the delays of one run.
type Plan []Delay

// Total returns the sum of their lengths.
func (p Plan) Total() (sum time.Duration) {
	for _, d := range p {
		sum += d.Length
	}
	return sum
}

// sharing returns the plan in which the delays have equal shares of some time.
func (p Plan) sharing(total time.Duration) Plan {
	p = slices.Clone(p)
	for i := range p {
		p[i].Length = (total / time.Duration(len(p))).Truncate(time.Microsecond)
	}
	return p
}

// TakenIn returns those of the delays that a run has taken, in that order.
func (p Plan) TakenIn(log Survey) (taken Plan) {
	for _, v := range log {
		if i := slices.IndexFunc(p, func(d Delay) bool { return d.Visitor == v.Visitor }); i >= 0 {
			taken = append(taken, p[i])
		}
	}
	return taken
}

// String returns the plan as a replay command has it, "1kx3ab:9fq01z:1:20ms,…". That form can never change.
func (p Plan) String() string {
	var parts []string
	for _, d := range p {
		length := strings.Replace(d.Length.String(), "µ", "u", 1)
		parts = append(parts, fmt.Sprintf("%s:%s:%d:%s", strconv.FormatUint(uint64(d.Site), 36), strconv.FormatUint(uint64(d.Role), 36), d.Arrival, length))
	}
	return strings.Join(parts, ",")
}

// longestWritten is the longest delay that a user can write into a command.
const longestWritten = time.Minute

// ParsePlan is the inverse of [Plan.String].
func ParsePlan(text string) (p Plan, _ error) {
	malformed := errors.New("it must have the format of a printed replay command, with delays of at most a minute: copy the command again")
	for part := range strings.SplitSeq(text, ",") {
		fields := strings.Split(part, ":")
		if len(fields) != 4 {
			return nil, malformed
		}
		site, siteErr := strconv.ParseUint(fields[0], 36, 32)
		role, roleErr := strconv.ParseUint(fields[1], 36, 32)
		arrival, arrivalErr := strconv.Atoi(fields[2])
		length, lengthErr := time.ParseDuration(fields[3])
		if errors.Join(siteErr, roleErr, arrivalErr, lengthErr) != nil || arrival < 1 || length <= 0 || length > longestWritten {
			return nil, malformed
		}
		p = append(p, Delay{Visitor{uint32(site), uint32(role)}, arrival, length})
	}
	return p, nil
}
