package delay

import (
	"math"
	"slices"
	"time"
)

// A Shrinker reduces a plan with which a test has failed. Real runs do not repeat exactly, so it believes only streaks of failures.
type Shrinker struct {
	// Fails runs the test, and reports whether it has had the failure. It returns false at once when the time is over.
	Fails func(Plan) bool
	// Rate is the share of the runs that have the failure without any delay.
	Rate float64
	// Bound is what the delays of a plan may add up to.
	Bound time.Duration
}

// Shrunk is the result of a Shrinker.
type Shrunk struct {
	Plan       Plan
	Needed     time.Duration // the least sum of its delays that has been enough; the plan may have more, as a margin
	IsReliable bool          // the failure has repeated with the plan, more often than chance would explain
}

// maxSingles is how many delays of a plan are tried one by one, if no half of it is enough.
const maxSingles = 16

// Shrink returns as few delays as it can, and usually one.
func (s Shrinker) Shrink(plan Plan) Shrunk {
	total, whole := plan.Total(), plan
	// The whole sum goes to the delays that are left, since it may be that which the failure needs.
	for len(plan) > 1 {
		halves := []Plan{plan[:len(plan)/2].sharing(total), plan[len(plan)/2:].sharing(total)}
		candidates := slices.Concat(halves, halves) // a delay may only make the failure likely
		for i := 0; i < maxSingles && i < len(plan) && len(plan) > 2; i++ {
			at := i * len(plan) / min(maxSingles, len(plan))
			candidates = append(candidates, plan[at:at+1].sharing(total))
		}
		i := slices.IndexFunc(candidates, func(c Plan) bool { return s.failsInRow(c, s.streak(0.02)) })
		if i < 0 {
			break
		}
		plan = candidates[i]
	}
	convincing := s.streak(0.01) + 1
	if lengths := lengthsUpTo(total); len(plan) == 1 {
		for i, length := range lengths {
			if !s.failsInRow(plan.sharing(length), convincing) {
				continue
			}
			if longer := lengthsUpTo(s.Bound); i+1 < len(longer) && s.failsInRow(plan.sharing(longer[i+1]), convincing) {
				return Shrunk{plan.sharing(longer[i+1]), length, true}
			}
			return Shrunk{plan.sharing(length), length, true}
		}
	}
	if s.failsInRow(plan, convincing) {
		return Shrunk{plan, total, true}
	} else if len(plan) < len(whole) && s.failsInRow(whole, convincing) { // luck has misled the halving
		return Shrunk{whole, total, true}
	} else if s.Rate > 0 {
		plan = whole
	}
	return Shrunk{plan, total, false}
}

// streak returns how many failures in a row occur by luck with at most some chance.
func (s Shrinker) streak(chance float64) int {
	if s.Rate == 0 {
		return 1
	}
	return int(math.Ceil(math.Log(chance) / math.Log(s.Rate)))
}

func (s Shrinker) failsInRow(plan Plan, n int) bool {
	for range n {
		if !s.Fails(plan) {
			return false
		}
	}
	return true
}
