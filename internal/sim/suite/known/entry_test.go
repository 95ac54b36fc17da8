package known

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
)

// here returns the frame of its caller, which has a statement in the source.
func here(function string) stack.Frame {
	_, file, line, _ := runtime.Caller(1)
	return stack.Frame{Function: function, File: file, Line: line}
}

func TestNames(t *testing.T) {
	helper := here("shop.check")
	caller := here("shop.TestSell")
	other := here("shop.TestSell")
	onReal := func(how sim.How, message string, at ...stack.Frame) sim.Failure {
		for i := range at {
			at[i].Function = ""
		}
		return sim.Failure{How: how, Message: message, Callers: at, IsReal: true}
	}
	entryOf := func(f sim.Failure) Entry {
		e := Entry{Signature: f.Identity().Signature, Code: f.Identity().Code}
		if !f.IsReal {
			e.Seed = 7
		}
		return e
	}
	inTrial := sim.Failure{How: sim.Check, Message: "sold 2 times", Callers: []stack.Frame{helper, caller}}
	deadlock := sim.Failure{How: sim.Deadlock, Callers: []stack.Frame{caller}}
	testify := onReal(sim.Check, "Not equal", caller)
	for name, test := range map[string]struct {
		Entry
		sim.Failure
		want bool
	}{
		"another trial":              {entryOf(inTrial), inTrial, true},
		"another caller":             {entryOf(inTrial), sim.Failure{How: sim.Check, Message: "sold 2 times", Callers: []stack.Frame{helper, other}}, false},
		"on real Go":                 {entryOf(inTrial), onReal(sim.Check, "sold 3 times", caller), true},
		"at another line there":      {entryOf(inTrial), onReal(sim.Check, "sold 2 times", other), false},
		"with another message there": {entryOf(inTrial), onReal(sim.Check, "never sold", caller), false},
		"from real Go to a trial":    {entryOf(onReal(sim.Check, "sold 2 times", caller)), inTrial, true},
		"a deadlock times out":       {entryOf(deadlock), onReal(sim.Hang, ""), true},
		"a deadlock is no panic":     {entryOf(deadlock), onReal(sim.Panic, ""), false},
		"not UTF-8":                  {entryOf(sim.Failure{How: sim.Check, Message: "caf\xe9 is closed"}), onReal(sim.Check, "caf\ufffd is closed"), true},

		"released, one of two messages": {Entry{Signature: "it fails on real Go: no tax; sold times"}, inTrial, true},
		"released, another message":     {Entry{Signature: "it fails on real Go: no tax"}, sim.Failure{Message: "no sale", Released: "no sale", IsReal: true}, false},
		"released, by testify":          {Entry{Signature: "it fails on real Go"}, testify, true},
		"released, too long":            {Entry{Signature: "it takes longer than the timeout", Seed: 1}, onReal(sim.Hang, ""), true},
	} {
		if got := test.Names(test.Failure); got != test.want {
			t.Errorf("%s: got %t for %+v and %+v", name, got, test.Entry, test.Identity())
		}
	}
}

func TestMessages(t *testing.T) {
	// A semicolon separates the messages of a run, and a bar the runs.
	for name, test := range map[string]struct {
		accepted, now string
		want          bool
	}{
		"the same row":               {`price("plum") = 6`, `price("plum") = 6`, true},
		"another row":                {`price("plum") = 6`, `price("pear") = 6`, false},
		"one more row":               {`row 3 is wrong`, `row 3 is wrong;row 4 is wrong`, false},
		"one row less":               {`row 3 is wrong;row 4 is wrong`, `row 4 is wrong`, true},
		"a number, after one run":    {`took 12ms`, `took 9ms`, true},
		"a number that never varies": {`row 3 is wrong|row 3 is wrong`, `row 4 is wrong`, false},
		"a number that does":         {`row 3 at port 41|row 3 at port 97`, `row 3 at port 5`, true},
		"a path":                     {`no /home/ann/a|no /home/ann/a`, `no /home/bob/a`, true},
		"a list that varies":         {`plum: got a|plum: got a b c`, `plum: got a d`, true},
		"another row with a list":    {`plum: got a|plum: got a b c`, `pear: got a`, false},
		"runs that differ in length": {`lost 1|lost 1;lost 2`, `lost 5;lost 6;lost 7`, true},
	} {
		var runs [][]string
		for run := range strings.SplitSeq(test.accepted, "|") {
			runs = append(runs, strings.Split(run, ";"))
		}
		e := Entry{Messages: Patterns(runs)}
		if got := e.Lists(strings.Split(test.now, ";")); got != test.want || !e.Lists(runs[0]) {
			t.Errorf("%s: got %t from %q", name, got, e.Messages)
		}
	}
}

func TestReleasedStallsAreLong(t *testing.T) {
	with := []vary.Kind{vary.Stall}
	if old, now := (Entry{With: with}).RareKinds(), (Entry{With: with, Flaky: true}).RareKinds(); !slices.Contains(old, vary.LongStall) || !slices.Equal(now, with) {
		t.Errorf("got %v for a released entry, and %v for a new one", old, now)
	}
}
