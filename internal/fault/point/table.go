package point

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// A Situation is what a node is doing. The same operation has different invariants around it in each situation.
type Situation string

// The situations.
const (
	Anywhere    Situation = "anywhere"
	Starting    Situation = "starting" // only for Pass: it tells which points to expect when Recovering
	Working     Situation = "working"
	Electing    Situation = "electing"
	Recovering  Situation = "recovering"
	CatchingUp  Situation = "catching up"
	Maintaining Situation = "maintaining" // in an action of the test
	Retrying    Situation = "retrying"    // a message, in vain
	Failing     Situation = "failing"     // while a message to or from it is on its way
)

// Hits counts crashes, by kind of fault and by point. A point that has only been passed has 0.
type Hits map[string]map[string]int

func (h Hits) add(kind, point string, n int) {
	if h[kind] == nil {
		h[kind] = make(map[string]int)
	}
	if _, known := h[kind][point]; known || len(h[kind]) < Max {
		h[kind][point] += n
	}
}

// Add adds other to h.
func (h Hits) Add(other Hits) {
	for kind, points := range other {
		for point, n := range points {
			h.add(kind, point, n)
		}
	}
}

// A Table counts, under Anywhere, the crashes at each point. Under any other situation it counts the steps that were spent on the
// point in that situation, whether they hit the point or waited for it without a hit.
type Table map[Situation]Hits

func (t Table) in(s Situation) Hits {
	if t[s] == nil {
		t[s] = make(Hits)
	}
	return t[s]
}

// Pass notes points at which a kind of fault could have crashed a node.
func (t Table) Pass(s Situation, kind string, points ...string) {
	for _, point := range points {
		t.in(s).add(kind, point, 0)
		t.in(Anywhere).add(kind, point, 0)
	}
}

// Count increments the count of each of the points.
func (t Table) Count(s Situation, kind string, points ...string) {
	for _, point := range points {
		t.in(s).add(kind, point, 1)
	}
}

// Sum returns a new Table with the summed counts of tables.
func Sum(tables ...Table) Table {
	sum := make(Table)
	for _, t := range tables {
		for s, hits := range t {
			sum.in(s).Add(hits)
		}
	}
	return sum
}

// Unhit returns, in order, the points that have been passed, and at which a kind of fault has never crashed a node.
func (t Table) Unhit(kind string) []string {
	hits := t[Anywhere][kind]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(hits)), func(p string) bool { return hits[p] > 0 })
}

// Pick returns the least tried of the expected points, for a trigger that fires at whichever point comes first. It adds the
// points that have never been hit, which may need a rare state.
func (t Table) Pick(r *rand.Rand, s Situation, kind string, expected []string) []string {
	if len(expected) == 0 {
		return nil
	}
	tries := make(map[string]int)
	for _, p := range expected {
		tries[p] = t[s][kind][p] // this kind counts twice: any kind finds most bugs, but not all
		for _, points := range t[s] {
			tries[p] += points[p]
		}
	}
	least := slices.Min(slices.Collect(maps.Values(tries)))
	picked := slices.DeleteFunc(slices.Sorted(maps.Keys(tries)), func(p string) bool { return tries[p] > least })
	// If every step got all of these points, concurrent steps would each hit the first point of a sequence.
	r.Shuffle(len(picked), func(i, j int) { picked[i], picked[j] = picked[j], picked[i] })
	picked = picked[:max(min(len(picked), few), len(picked)/2)]
	for _, p := range t.Unhit(kind) {
		if _, isExpected := tries[p]; (least > 0 || !isExpected) && !slices.Contains(picked, p) {
			picked = append(picked, p)
		}
	}
	return picked
}

// PickRare returns points at which a kind of fault has seldom crashed a node, for a trigger that has time to wait for them; nil
// until it has crashed a node anywhere. Their limit is drawn from the lower counts. A fixed one would let the first point of a
// sequence take all crashes, and the lowest may belong to points that never come again.
func (t Table) PickRare(r *rand.Rand, kind string) []string {
	hits := t[Anywhere][kind]
	counts := slices.Sorted(maps.Values(hits))
	if len(counts) == 0 {
		return nil
	}
	most := counts[len(counts)-1]
	low, _ := slices.BinarySearch(counts, (most+1)/2)
	if low == 0 {
		return nil
	}
	limit := counts[r.IntN(low)]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(hits)), func(p string) bool { return hits[p] > limit })
}

// few is the minimum number of points that a trigger gets, if that many are available.
const few = 8

// PickOne returns one of the least tried of points, which must not be empty.
func (t Table) PickOne(r *rand.Rand, s Situation, kind string, points []string) string {
	points = slices.Clone(points)
	r.Shuffle(len(points), func(i, j int) { points[i], points[j] = points[j], points[i] })
	return slices.MinFunc(points, func(a, b string) int { return t[s][kind][a] - t[s][kind][b] })
}
