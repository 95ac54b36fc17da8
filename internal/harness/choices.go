package harness

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// An Offer is one call of explore.Choose.
type Offer struct {
	Texts  []string // of the values; plans of version 1 have only these
	Names  []string // the same, but with the names of functions
	Code   string   // the line of the call; "" if the source is not there
	Source []string // the lines of its file
}

// choices are those of a trial.
type choices struct {
	mu       sync.Mutex
	offers   [][]string
	drawn    []faultplan.Choice
	unchosen []savedChoice // of a replay, that no call has taken yet
}

// A savedChoice is a choice of the plan that is replayed.
type savedChoice struct {
	faultplan.Choice
	call int // its index in the plan
}

func (c *choices) load(s trial.Spec) {
	for i, choice := range s.Plan.Choices {
		c.unchosen = append(c.unchosen, savedChoice{choice, i})
	}
}

// Choose returns the index of the value that the plan has for a call, or draws one. It ends the trial if
// the plan does not fit.
func (t *Trial) Choose(o Offer) int {
	c, plan := &t.choices, t.spec.Plan
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offers = append(c.offers, o.Names)
	if at := o.among(c.unchosen); at >= 0 {
		saved := c.unchosen[at]
		c.unchosen = slices.Delete(c.unchosen, at, at+1)
		i := o.indexOf(saved.Choice)
		if i < 0 {
			t.misfit(trial.Misfit{Choice: saved.call + 1}, "choice %d is %q, but Choose offers only %q", saved.call+1, saved.Value, o.Names)
		}
		return i
	}

	// The saved trial may have failed before it got here. It then goes on as it would have.
	call := len(c.offers)
	gotHere := !plan.Partial || len(c.unchosen) > 0 || len(plan.Steps) > 0 && !t.faults.called.Load()
	if t.spec.Replay && gotHere {
		t.misfit(trial.Misfit{Choice: call}, "choice %d is missing: the test calls Choose with %q", call, o.Names)
	}
	// Each call has its own stream, so that what Faults draws does not depend on the choices.
	i := rand.New(rand.NewPCG(plan.Seed, uint64(call))).IntN(len(o.Names))
	c.drawn = append(c.drawn, faultplan.Choice{Index: i, Value: o.Names[i], Code: o.Code})
	return i
}

// indexOf returns that of a saved value, or -1.
func (o Offer) indexOf(saved faultplan.Choice) int {
	if i := saved.Index; i < len(o.Names) && (o.Names[i] == saved.Value || o.Texts[i] == saved.Value) {
		return i // several values may have this text
	}
	return slices.Index(o.Names, saved.Value)
}

// among returns the index of the choice that was saved for this call, or -1. A call whose line has been
// edited takes the first choice that does not belong to another line.
func (o Offer) among(saved []savedChoice) int {
	if i := slices.IndexFunc(saved, func(c savedChoice) bool { return c.Code == o.Code }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(saved, func(c savedChoice) bool { return c.Code == "" || !slices.Contains(o.Source, c.Code) }); i >= 0 {
		return i
	}
	// Another test of the file may still have the old line.
	before := func(code string) string { s, _, _ := strings.Cut(code, "Choose"); return s }
	return slices.IndexFunc(saved, func(c savedChoice) bool { return before(c.Code) == before(o.Code) && slices.Contains(o.Names, c.Value) })
}

// report adds the choices to a result.
func (c *choices) report(r *trial.Result) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r.Offers = slices.Clone(c.offers)
	r.Plan.Choices = slices.Concat(r.Plan.Choices, c.drawn)
	if len(c.unchosen) > 0 {
		left := c.unchosen[0]
		r.Unused = &trial.Failure{
			Text:   fmt.Sprintf("choice %d is %q, but the test makes no such call of Choose", left.call+1, left.Value),
			Misfit: &trial.Misfit{Choice: left.call + 1},
		}
	}
}
