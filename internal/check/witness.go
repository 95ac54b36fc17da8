package check

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"
)

// shrinkTime bounds the shrinking of one witness. It has no bearing on the verdict.
const shrinkTime = 5 * time.Second

// witness returns answered operations, in order of answer, that have no legal order whatever the
// other operations did. p was found invalid with budget bytes.
//
// Deleting operations would not be sound: any read looks wrong without the write that it saw. So
// only the operations' answers are dropped, which can never make a legal history illegal.
func (p *problem[S, In, Out]) witness(ctx context.Context, budget, memory int) Witness[In, Out] {
	exact := func(keep []int) Verdict {
		return (&problem[S, In, Out]{Model: p.Model, ops: p.forget(keep)}).solve(ctx, budget)
	}
	keep := p.culprits
	if keep == nil {
		keep = p.shortestPrefix(exact)
	}

	ctx, cancel := context.WithTimeout(ctx, shrinkTime)
	defer cancel()
	// Shrinking by the cheap approximation usually ends at a witness, but that needs proof.
	small, minimal := p.shrink(ctx, keep, p.approximate(ctx, budget))
	if len(small) < len(keep) && p.search(ctx, p.forget(small), unlimited, min(budget*budgetGrowth, memory)) != Invalid {
		small, minimal = keep, false
	}
	if !minimal {
		small, minimal = p.shrink(ctx, small, exact)
	}
	w := Witness[In, Out]{Key: p.key, Minimal: minimal}
	for _, i := range small {
		w.Ops = append(w.Ops, p.ops[i])
	}
	return w
}

// approximate returns a cheap check for a set of answers. Its verdict Invalid is not a proof.
func (p *problem[S, In, Out]) approximate(ctx context.Context, budget int) func([]int) Verdict {
	return func(keep []int) Verdict {
		return p.search(ctx, p.withoutUnseen(ctx, p.forget(keep)), unlimited, budget)
	}
}

// shortestPrefix returns the answered operations, in order of answer, up to the first one at which
// judge finds them invalid, or all of them if judge never does.
func (p *problem[S, In, Out]) shortestPrefix(judge func([]int) Verdict) (keep []int) {
	for i, o := range p.ops {
		if o.Known {
			keep = append(keep, i)
		}
	}
	slices.SortStableFunc(keep, func(a, b int) int { return cmp.Compare(p.ops[a].Return, p.ops[b].Return) })
	return keep[:1+sort.Search(len(keep)-1, func(i int) bool { return judge(keep[:i+1]) == Invalid })]
}

// refuteLocally tries to prove a violation from the few answers before the one at which the search
// without unseen writes fails. That is much cheaper than the full search of a long history.
func (p *problem[S, In, Out]) refuteLocally(ctx context.Context, budget int) Verdict {
	suspect := p.approximate(ctx, budget)
	prefix := p.shortestPrefix(suspect)
	for n := 1; n < len(prefix); n *= 2 {
		if recent := prefix[len(prefix)-n:]; suspect(recent) == Invalid {
			if p.search(ctx, p.forget(recent), unlimited, budget) != Invalid {
				break
			}
			p.culprits = recent
			return Invalid
		}
	}
	return Unknown
}

// forget returns the operations as if only those at keep, in order of answer, had been answered.
func (p *problem[S, In, Out]) forget(keep []int) (ops []Op[In, Out]) {
	if len(keep) == 0 {
		return nil
	}
	kept := make([]bool, len(p.ops))
	for _, i := range keep {
		kept[i] = true
	}
	end := p.ops[keep[len(keep)-1]].Return
	for i, o := range p.ops {
		if o.Known = kept[i]; o.Known || o.Write && o.Call <= end {
			ops = append(ops, o)
		}
	}
	return ops
}

// shrink removes ever smaller chunks of keep while judge finds the rest invalid, as delta debugging
// does. Reads go first, then old writes: a recent write explains a stale read best.
func (p *problem[S, In, Out]) shrink(ctx context.Context, keep []int, judge func([]int) Verdict) (_ []int, minimal bool) {
	// Most violations are local, and short histories are cheap to judge.
	for n := 16; n < len(keep); n *= 2 {
		if recent := keep[len(keep)-n:]; judge(recent) == Invalid {
			keep = recent
		}
	}
	minimal = true
	for _, writes := range []bool{false, true} {
		for size := max(len(keep)/2, 1); size > 0; size /= 2 {
			for at := 0; at < len(keep); {
				if ctx.Err() != nil {
					return keep, false
				}
				end := min(at+size, len(keep))
				spared := slices.DeleteFunc(slices.Clone(keep[at:end]), func(i int) bool { return p.ops[i].Write == writes })
				if len(spared) < end-at {
					rest := slices.Concat(keep[:at], spared, keep[end:])
					switch judge(rest) {
					case Invalid:
						keep, end = rest, at+len(spared)
					case Unknown:
						minimal = minimal && size > 1
					}
				}
				at = end
			}
		}
	}
	return keep, minimal
}
