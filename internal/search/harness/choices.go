package harness

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/secret"
)

// An Offer is one call of explore.Choose.
type Offer struct {
	Texts  []string // of the values; plans of version 1 have only these
	Names  []string // the same, but with the names of functions
	Code   string   // the source line of the call; "" if the source is unavailable
	Source []string // the lines of its file
}

// choices holds the calls of Choose in a trial.
type choices struct {
	mu           sync.Mutex
	offers       [][]string
	drawn        []faultplan.Choice
	unchosen     []savedChoice // in a replay, the saved choices that no call has taken yet
	unplanned    []string      // the offered values of the calls for which a replay had to draw
	combinations int           // the number of combinations of those values
	adapted      []string
}

// A savedChoice is a choice of the plan that is replayed.
type savedChoice struct {
	faultplan.Choice
	call int // its index in the plan
}

func (c *choices) load(s trial.Spec) {
	c.combinations = 1
	for i, choice := range s.Plan.Choices {
		c.unchosen = append(c.unchosen, savedChoice{choice, i})
	}
}

// Choose returns the index of the value that the plan has for a call, or draws one.
func (t *Trial) Choose(o Offer) int {
	c, plan := &t.choices, t.spec.Plan
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offers = append(c.offers, o.Names)
	if at := o.among(c.unchosen); at >= 0 {
		saved := c.unchosen[at]
		c.unchosen = slices.Delete(c.unchosen, at, at+1)
		return o.indexOf(saved.Choice)
	}

	// Each call has its own stream, so that what Faults draws does not depend on the choices.
	drawn := rand.New(rand.NewPCG(plan.Seed, uint64(len(c.offers)))).IntN(len(o.Names))
	i := (drawn + t.spec.Try/c.combinations) % len(o.Names) // successive tries enumerate all combinations
	if t.spec.Replay {
		c.combinations = min(c.combinations*len(o.Names), math.MaxInt16)
		c.unplanned = append(c.unplanned, o.Names...)
		c.adapted = append(c.adapted, fmt.Sprintf("the plan has no choice for %s: chose %q", cmp.Or(o.Code, "a call of Choose"), excerpt.FirstLine(o.Names[i])))
	}
	c.drawn = append(c.drawn, faultplan.Choice{Index: i, Value: o.Names[i], Code: o.Code})
	return i
}

// isValue reports whether an argument of a message is a word that Choose has offered.
func (c *choices) isValue(arg any) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	word, ok := arg.(string)
	return ok && slices.ContainsFunc(c.offers, func(values []string) bool { return slices.Contains(values, word) })
}

// indexOf returns the index of a saved value among the offered values, or -1.
func (o Offer) indexOf(saved faultplan.Choice) int {
	isEqual := func(a, b string) bool { return a == b }
	for _, same := range []func(a, b string) bool{isEqual, secret.Same} {
		if i := saved.Index; i < len(o.Names) && (same(o.Names[i], saved.Value) || same(o.Texts[i], saved.Value)) {
			return i // several values may have this text
		}
		if i := slices.IndexFunc(o.Names, func(name string) bool { return same(name, saved.Value) }); i >= 0 {
			return i
		}
	}
	return -1
}

// among returns the index of the choice that was saved for this call, or -1. A call whose line has been edited takes the first
// choice that does not belong to another line. A call never takes a value that it does not offer.
func (o Offer) among(saved []savedChoice) int {
	before := func(code string) string { s, _, _ := strings.Cut(code, "Choose"); return s }
	for _, matches := range []func(code string) bool{
		func(code string) bool { return secret.Same(code, o.Code) },
		func(code string) bool { return code == "" || !o.hasLine(code) },
		func(code string) bool { return before(code) == before(o.Code) }, // another test of the file has the old line
	} {
		if i := slices.IndexFunc(saved, func(c savedChoice) bool { return matches(c.Code) && o.indexOf(c.Choice) >= 0 }); i >= 0 {
			return i
		}
	}
	return -1
}

// hasLine reports whether the file of the call has the line of a saved choice.
func (o Offer) hasLine(code string) bool {
	return slices.ContainsFunc(o.Source, func(line string) bool { return secret.Same(line, code) })
}

// report adds the choices to a result.
func (c *choices) report(r *trial.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r.Plan.Choices = slices.Concat(r.Plan.Choices, c.drawn)
	r.Adapted, r.NewChoices = append(r.Adapted, c.adapted...), c.combinations
	if len(c.unchosen) > 0 {
		left, but := c.unchosen[0], "the test makes no such call of Choose"
		if c.unplanned != nil {
			but = excerpt.FirstLine(fmt.Sprintf("Choose offers only %q", c.unplanned))
		}
		r.Unused = &trial.Failure{
			Text:   fmt.Sprintf("choice %d is %q, but %s", left.call+1, left.Value, but),
			Misfit: &trial.Misfit{Choice: left.call + 1},
		}
	}
}
