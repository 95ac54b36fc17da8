package delay

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// This file draws plans. A race needs a millisecond at one of many sites, and a slow server a long delay at one of a few. So a plan has
// as many delays of one length as fit into its bound. It slows one role, and each of its sites only once, since slowing all alike
// changes no order.

// A Visit says how often a visitor has arrived during a test, at least.
type Visit struct {
	Visitor
	Function string // that the role stands for
	Count    int
}

// A Survey has the visits of one run, in the order of their first arrivals.
type Survey []Visit

// lengthsUpTo returns the lengths that plans try, the shortest first.
func lengthsUpTo(bound time.Duration) []time.Duration {
	usual := []time.Duration{time.Millisecond, 5 * time.Millisecond, 20 * time.Millisecond, 100 * time.Millisecond}
	return append(slices.DeleteFunc(usual, func(length time.Duration) bool { return length >= bound }), bound)
}

// A Planner draws the plans for one test.
type Planner struct {
	bound  time.Duration
	random *rand.Rand
	roles  []Survey
	known  map[Visitor]bool
	tried  map[Delay]int // without their arrivals
	turn   int
}

// NewPlanner returns a Planner whose plans add up to some bound, at most.
func NewPlanner(seed uint64, bound time.Duration) *Planner {
	return &Planner{bound: bound, random: rand.New(rand.NewPCG(seed, 0)), known: make(map[Visitor]bool), tried: make(map[Delay]int)}
}

// Add takes the visits of a survey that earlier ones have lacked.
func (p *Planner) Add(s Survey) {
	for _, v := range s {
		if p.known[v.Visitor] {
			continue
		}
		p.known[v.Visitor] = true
		i := slices.IndexFunc(p.roles, func(role Survey) bool { return role[0].Role == v.Role })
		if i < 0 {
			i, p.roles = len(p.roles), append(p.roles, nil)
		}
		p.roles[i] = append(p.roles[i], v)
	}
}

// Next returns another plan; nil if no survey has had a visit.
func (p *Planner) Next() (plan Plan) {
	if p.roles == nil {
		return nil
	}
	visits, lengths := p.nextRole(), lengthsUpTo(p.bound)
	length := lengths[p.random.IntN(len(lengths))]
	if p.random.IntN(2) == 0 { // the longest with which half of the sites get a delay
		for _, longer := range lengths {
			if longer*time.Duration((len(visits)+1)/2) <= p.bound {
				length = longer
			}
		}
	}
	for _, v := range p.choose(visits, min(int(p.bound/length), (len(visits)+1+p.random.IntN(len(visits)))/2), length) {
		p.tried[Delay{Visitor: v.Visitor, Length: length}]++
		arrival := []int{1, v.Count, 1 + p.random.IntN(v.Count)}[p.random.IntN(3)]
		plan = append(plan, Delay{v.Visitor, arrival, length})
	}
	return plan
}

// nextRole takes the roles in turn. After the first round, every other plan goes by their numbers of sites instead.
func (p *Planner) nextRole() Survey {
	if p.turn >= len(p.roles) && p.random.IntN(2) == 0 {
		n := p.random.IntN(len(p.known))
		for _, role := range p.roles {
			if n -= len(role); n < 0 {
				return role
			}
		}
	}
	p.turn++
	return p.roles[p.turn%len(p.roles)]
}

// choose returns n visits that have rarely had some length. Half of the time they follow each other, so that their delays add up.
func (p *Planner) choose(visits Survey, n int, length time.Duration) Survey {
	rarest := slices.Clone(visits)
	p.random.Shuffle(len(rarest), func(i, j int) { rarest[i], rarest[j] = rarest[j], rarest[i] })
	slices.SortStableFunc(rarest, func(a, b Visit) int {
		return cmp.Compare(p.tried[Delay{Visitor: a.Visitor, Length: length}], p.tried[Delay{Visitor: b.Visitor, Length: length}])
	})
	if p.random.IntN(2) == 0 {
		return rarest[:n]
	}
	first := min(max(slices.Index(visits, rarest[0])-p.random.IntN(n), 0), len(visits)-n)
	return visits[first : first+n]
}
