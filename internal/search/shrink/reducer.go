package shrink

import (
	"cmp"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/search/faultplan"
)

// A subset is a set of a plan's parts, with one bit for each part.
type subset uint64

func (s subset) size() int                { return bits.OnesCount64(uint64(s)) }
func (s subset) has(i int) bool           { return s>>i&1 != 0 }
func (s subset) contains(sub subset) bool { return sub&^s == 0 }

func (s subset) members() (all []int) {
	for ; s != 0; s &= s - 1 {
		all = append(all, bits.TrailingZeros64(uint64(s)))
	}
	return all
}

// A grain is a kind of part that can be deleted from a plan.
type grain struct {
	few     int     // once at most this many parts are left, less certainty is enough
	another float64 // the probability that a failure needs one more part, given that it needs some
	crowds  bool    // parts compete with each other, so the fewer there are, the likelier the failure is
}

var (
	stepGrain    = grain{few: fewSteps, another: 0.6}
	episodeGrain = grain{few: 1, another: 0.3}
	siteGrain    = grain{few: faultplan.FewSites, another: 0.3, crowds: true}
)

// gain returns the value of trying a plan that is reduced to kept parts, assuming that they include all needed parts. of is the
// current number of parts.
func (g grain) gain(kept, of int) float64 {
	if g.crowds {
		return float64(of-kept) / math.Sqrt(float64(max(kept, 1)))
	}
	return float64(of - kept)
}

// A reducer looks for the parts of a plan that a flaky failure needs.
//
// Delta debugging takes a pass as proof that a deleted part was needed, so it would have to repeat
// each candidate many times. Here a pass is only evidence. The model is that the failure needs some
// unknown subset of the parts, and then occurs at an unknown rate. The reducer keeps a posterior over
// that subset, and proposes the deletion with the greatest expected gain. This extends probabilistic
// delta debugging (Wang et al., FSE 2021) to flaky tests and concurrent trials.
type reducer struct {
	grain
	rand    *rand.Rand
	current subset  // the smallest subset that has failed
	guesses []guess // guesses at the needed subset, all within current
	runs    []run
}

type guess struct {
	needed subset
	prior  float64
}

// A run that has not ended counts as a pass, which makes concurrent proposals differ.
type run struct {
	kept          subset
	ended, failed bool
}

// newReducer returns a reducer for a plan of up to 64 parts that has failed in some of its runs.
func newReducer(r *rand.Rand, g grain, parts, failures, runs int) *reducer {
	d := &reducer{grain: g, rand: r}
	d.narrow(1<<parts - 1)
	for i := range runs {
		d.runs = append(d.runs, run{d.current, true, i < failures})
	}
	return d
}

// narrow makes s the current subset, and samples the prior: most failures need few parts.
func (d *reducer) narrow(s subset) {
	const samples = 1000
	d.current, d.guesses = s, []guess{{s, 1}}
	index, members := map[subset]int{s: 0}, s.members()
	for range samples {
		var needed subset
		for i, more := 0, 0.95; i < len(members) && d.rand.Float64() < more; i, more = i+1, d.another {
			j := i + d.rand.IntN(len(members)-i)
			members[i], members[j] = members[j], members[i]
			needed |= 1 << members[i]
		}
		if _, ok := index[needed]; !ok {
			index[needed] = len(d.guesses)
			d.guesses = append(d.guesses, guess{needed: needed})
		}
		d.guesses[index[needed]].prior++
	}
}

// posterior returns the probability of each guess.
func (d *reducer) posterior() []float64 {
	const otherCause = 0.05 // the likelihood of a failure without the needed parts
	lgamma := func(x float64) float64 { y, _ := math.Lgamma(x); return y }
	p := make([]float64, len(d.guesses))
	for i, g := range d.guesses {
		var failures, passes, unexplained float64
		for _, r := range d.runs {
			weight := 1.0
			if r.failed && !d.current.contains(r.kept) {
				weight = 0.5 // a longer plan may have had several chances to fail
			}
			switch complete := r.kept.contains(g.needed); {
			case complete && r.failed:
				failures += weight
			case complete:
				passes++
			case r.failed:
				unexplained += weight
			}
		}
		// The beta function is the likelihood, integrated over all rates.
		p[i] = math.Log(g.prior) + unexplained*math.Log(otherCause) + lgamma(failures+1) + lgamma(passes+1) - lgamma(failures+passes+2)
	}
	top, sum := slices.Max(p), 0.0
	for i := range p {
		p[i] = math.Exp(p[i] - top)
		sum += p[i]
	}
	for i := range p {
		p[i] /= sum
	}
	return p
}

// propose returns the parts to try next, or false if all the current ones are probably needed.
func (d *reducer) propose() (kept subset, ok bool) {
	p, enough := d.posterior(), 0.9
	if d.current.size() > d.few {
		enough = 0.995
	}
	if p[0] > enough {
		return 0, false
	}
	var need [64]float64
	for i, g := range d.guesses {
		for _, part := range g.needed.members() {
			need[part] += p[i]
		}
	}
	order := d.current.members()
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(need[a], need[b]) })
	rest, best := d.current, -1.0
	for _, part := range order {
		rest &^= 1 << part
		suffices := 0.0
		for i, g := range d.guesses {
			if rest.contains(g.needed) {
				suffices += p[i]
			}
		}
		if gain := suffices * d.gain(rest.size(), len(order)); gain > best {
			kept, best = rest, gain
		}
	}
	d.runs = append(d.runs, run{kept: kept})
	return kept, true
}

// record records the result of a proposed run.
func (d *reducer) record(kept subset, failed bool) {
	d.runs[slices.Index(d.runs, run{kept: kept})] = run{kept, true, failed}
	if failed && kept.size() < d.current.size() {
		d.narrow(kept)
	}
}
