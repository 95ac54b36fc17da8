package faultplan

import (
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/fault"
)

// actionName is compiled on first use: most programs that link this package have no action.
var actionName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\pL\pN_.-]+$`) })

// reservedNames are the kinds of step that existed when actions were introduced, so no test has ever had an action with such a name.
// The list never grows: users may have given any other word to an action, and a new kind has to share its name with them.
var reservedNames = []string{
	"action", "bandwidth", "clock-heal", "clock-rate", "clock-step", "cut", "delay",
	"disk-fail", "disk-full", "disk-heal", "disk-reorder", "disk-slow", "failpoint", "flip-bits", "heal", "isolate",
	"kill", "kill-at", "loss", "partition", "pause", "power-off", "power-off-at", "preempt",
	"release", "replace", "reset", "restart", "restart-as", "resume", "sever", "stop", "truncate",
}

// CheckAction returns an error if name is not a valid name for an action.
func CheckAction(name string) error {
	if !actionName().MatchString(name) {
		return fmt.Errorf(`%q is not a name for an action: write one word, such as "transfer"`, name)
	}
	if slices.Contains(reservedNames, name) {
		return fmt.Errorf("an action cannot be called %q, which is a kind of step: choose another name", name)
	}
	return nil
}

// ActionKey returns the name under which the hits of an action are counted and shown, beside those of the kinds of step. If a kind
// has the same name, the key is two words, which no kind and no other action is.
func ActionKey(name string) string {
	if name == Wait || fault.Lookup(name) != nil {
		return fault.Action + " " + name
	}
	return name
}

// action returns a step with one of the test's actions.
func (d *drawer) action() Step {
	return Step{
		Kind: fault.Action, Action: oneOf(d, d.Actions...), Nodes: oneOf(d, d.holder(), d.holder(), d.other(), d.anyNode()),
		Rounds: oneOf(d, 0, 0, 2, 4), For: d.ms(10, 200),
	}
}

// maintain is an episode that consists of one action.
func (d *drawer) maintain() { d.add(d.action()) }

// maxObstructed is how many different actions a trial obstructs, one after the other.
const maxObstructed = 3

// obstruct repeats an action while a node is unreachable, like an operator who sees the action fail. The role then moves to
// another node, before the unreachable node is back.
func (d *drawer) obstruct(action string) {
	away := Step{Kind: d.kind(fault.Cut, fault.Pause, fault.Sever, fault.Kill), Nodes: d.other(), For: d.ms(800, 2500)}
	d.add(away)
	d.add(Step{
		On: Event{Answers: 4}, Kind: fault.Action, Action: action, Nodes: oneOf(d, away.Nodes, away.Nodes, d.holder()),
		Rounds: 2 + d.IntN(3), For: d.ms(10, 50),
	})
	d.add(Step{After: away.For - d.ms(100, 600), Kind: d.cutOff(), Nodes: d.holder(), Until: d.handover(4)})
}

// meddle adds an action that overlaps the episode that has just been drawn. The action begins just before the first fault, or
// soon after the last.
func (d *drawer) meddle() {
	s := d.action()
	if d.flip() {
		first := &d.steps[d.first]
		first.With, first.Then, first.Healed, first.After = false, true, false, d.ms(0, 30)
		d.steps = slices.Insert(d.steps, d.first, d.Plain(s))
		return
	}
	s.With, s.After = true, d.ms(0, 300)
	d.add(s)
}
