package check

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"time"

	"github.com/distkit/dist/internal/failure/ddmin"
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

// shrink removes operations from keep while judge finds the rest invalid, by delta debugging.
// Reads go first, then old writes: a recent write explains a stale read best.
func (p *problem[S, In, Out]) shrink(ctx context.Context, keep []int, judge func([]int) Verdict) (_ []int, minimal bool) {
	// Most violations are local, and short histories are cheap to judge.
	for n := 16; n < len(keep); n *= 2 {
		if recent := keep[len(keep)-n:]; judge(recent) == Invalid {
			keep = recent
		}
	}
	minimal = true
	for _, writes := range []bool{false, true} {
		var isMinimal bool
		keep, isMinimal = p.shrinkKind(ctx, keep, writes, judge)
		minimal = minimal && isMinimal
	}
	return keep, minimal
}

// shrinkKind removes the writes of keep that judge does not need, or else its reads.
func (p *problem[S, In, Out]) shrinkKind(ctx context.Context, keep []int, writes bool, judge func([]int) Verdict) (_ []int, minimal bool) {
	isOther := func(i int) bool { return p.ops[i].Write != writes }
	// with returns the operations of the other kind and some of this one, all in the order of keep.
	with := func(some []int) (rest []int) {
		for _, i := range keep {
			if len(some) > 0 && some[0] == i {
				rest, some = append(rest, i), some[1:]
			} else if isOther(i) {
				rest = append(rest, i)
			}
		}
		return rest
	}
	own := slices.DeleteFunc(slices.Clone(keep), isOther)
	size, inDoubt := len(own), false // inDoubt: one of the operations that are left may be needless
	own, minimal = ddmin.Minimize(ctx, own, func(some []int) bool {
		verdict := judge(with(some))
		if verdict == Invalid {
			size, inDoubt = len(some), false
		} else if verdict == Unknown && len(some) == size-1 {
			inDoubt = true
		}
		return verdict == Invalid
	})
	return with(own), minimal && !inDoubt
}
