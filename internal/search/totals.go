package search

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// Totals are what trials have covered, as far as that can be added up across machines. Their JSON is a part of a
// shard's result, and so a stored format.
type Totals struct {
	Verdicts      map[string]int   `json:"verdicts"` // trials, by the name of their judge.Verdict
	Operations    int              `json:"operations"`
	Outage        time.Duration    `json:"outage"`    // the longest
	Hits          map[string]int64 `json:"hits"`      // by kind or action, for those that were planned or injected
	Uncounted     flags            `json:"uncounted"` // kinds that were injected where hits cannot be counted
	Points        point.Hits       `json:"points"`
	Sometimes     flags            `json:"sometimes"`
	Reached       flags            `json:"reached"`  // by node
	LeftOut       flags            `json:"left_out"` // only in the results of earlier releases, which have no EvidenceItems
	EvidenceItems evidence.List    `json:"owed,omitempty"`
	Limits        flags            `json:"limits"`
	Excused       map[string]int   `json:"excused"` // by the name of the excuse
}

// NewTotals returns empty Totals.
func NewTotals() Totals {
	return Totals{
		Verdicts: map[string]int{}, Hits: map[string]int64{}, Points: point.Hits{}, Excused: map[string]int{},
		Uncounted: flags{}, Sometimes: flags{}, Reached: flags{}, LeftOut: flags{}, Limits: flags{},
	}
}

// Add adds other, whose maps may be nil, to t, which must come from NewTotals.
func (t *Totals) Add(other Totals) {
	t.Operations += other.Operations
	t.Outage = max(t.Outage, other.Outage)
	addCounts(t.Verdicts, other.Verdicts)
	addCounts(t.Hits, other.Hits)
	addCounts(t.Excused, other.Excused)
	t.Points.Add(other.Points)
	t.Uncounted.merge(other.Uncounted)
	t.Sometimes.merge(other.Sometimes)
	t.Reached.merge(other.Reached)
	t.EvidenceItems = t.EvidenceItems.With(other.EvidenceItems...)
	t.LeftOut.merge(other.LeftOut)
	t.Limits.merge(other.Limits)
}

func addCounts[N int | int64](to, from map[string]N) {
	for name, n := range from {
		to[name] += max(n, 0)
	}
}

// Trials returns the number of trials that have run to their end.
func (t *Totals) Trials() (n int) {
	for _, count := range t.Verdicts {
		n += count
	}
	return n
}

// With returns the number of trials with the verdict v.
func (t *Totals) With(v judge.Verdict) int { return t.Verdicts[v.String()] }

// Counts returns "12 trials (1 unknown), 3400 operations".
func (t *Totals) Counts() string {
	var odd []string
	for _, v := range []judge.Verdict{judge.Unknown, judge.Known, judge.Skipped} {
		if n := t.With(v); n > 0 {
			odd = append(odd, fmt.Sprint(n, " ", v))
		}
	}
	text := plural.Of(t.Trials(), "trial")
	if odd != nil {
		text += " (" + strings.Join(odd, ", ") + ")"
	}
	return text + ", " + plural.Of(t.Operations, "operation")
}

// Coverage returns what was covered and what was not, as lines that each begin with a newline. uncalled are actions
// that had no step.
func (t *Totals) Coverage(uncalled ...string) string {
	hit, never := t.byHits()
	if len(t.Hits) == 0 && t.Trials() > 0 {
		hit = []string{"none, because no fault was injected"}
	}
	for _, action := range uncalled {
		never = append(never, action+" (never called)")
	}
	lines := line("hits", strings.Join(hit, ", ")) +
		line("never hit", strings.Join(never, ", ")) +
		line("never answered a client", strings.Join(t.Reached.names(false), ", "))
	if t.Outage >= time.Millisecond {
		lines += line("longest outage", t.Outage.Round(time.Millisecond).String())
	}
	lines += line("crash points", t.pointsOf(fault.KillAt, fault.PowerOffAt)) + line("failpoints", t.pointsOf(fault.Failpoint))
	lines += line("message points", t.pointsOf(fault.LateMessage, fault.LostMessage))
	for _, limit := range t.Limits.names(true) {
		lines += line("note", limit)
	}
	if len(t.Sometimes) > 0 {
		lines += line("Sometimes assertions", fmt.Sprintf("%d of %d held", len(t.Sometimes.names(true)), len(t.Sometimes)))
	}
	for _, name := range t.Sometimes.names(false) {
		lines += line("  never held", name)
	}
	return lines
}

// Excuses returns a line for each excuse that was used. Each line begins with a newline.
func (t *Totals) Excuses() (lines string) {
	for _, e := range excuse.Table {
		if n := t.Excused[e.Name]; n > 0 {
			lines += line("excused", e.Line(n))
		}
	}
	return lines
}

// The output names at most maxNever never-hit points, and no further one after maxNeverBytes. A name with calls fills several lines.
const maxNever, maxNeverBytes = 5, 400

// pointsOf returns "41 of 46 hit; never: …" for some kinds of fault; "" if they have no points.
func (t *Totals) pointsOf(kinds ...string) string {
	var never []string
	total := 0
	for _, kind := range kinds {
		points := slices.Sorted(maps.Keys(t.Points[kind]))
		if fault.OnMessages(kind) {
			points = point.Generalize(points)
		}
		total += len(points)
		for _, p := range points {
			if t.Points[kind][p] == 0 {
				never = append(never, fmt.Sprintf("%s %q", kind, inert.Line(p)))
			}
		}
	}
	text := fmt.Sprintf("%d of %d hit", total-len(never), total)
	named := 0
	for length := 0; named < min(len(never), maxNever) && length < maxNeverBytes; named++ {
		length += len(never[named])
	}
	if named < len(never) {
		never = append(never[:named], fmt.Sprintf("and %d more", len(never)-named))
	}
	switch {
	case total == 0:
		return ""
	case never == nil, t.Trials() == 1: // a single trial is expected to miss most points
		return text
	}
	return text + "; never: " + strings.Join(never, ", ")
}

// byHits returns the kinds of faults that have hit, or may have, and those that have not.
func (t *Totals) byHits() (hit, never []string) {
	for _, kind := range slices.Sorted(maps.Keys(t.Hits)) {
		switch {
		case t.Hits[kind] > 0:
			hit = append(hit, fmt.Sprint(kind, " ", t.Hits[kind]))
		case t.Uncounted[kind]:
			hit = append(hit, kind+" (not counted)")
		default:
			never = append(never, kind)
		}
	}
	return hit, never
}
