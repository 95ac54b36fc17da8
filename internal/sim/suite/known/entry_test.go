package known

import (
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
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
	onReal := func(how trial.How, message string, at ...stack.Frame) trial.Failure {
		for i := range at {
			at[i].Function = ""
		}
		return trial.Failure{How: how, Message: message, Callers: at, IsReal: true}
	}
	identified := func(f trial.Failure) trial.Failure {
		id := finding.Identify(string(f.How), f.Gist(), f.Callers)
		f.Signature, f.Code = id.Signature, id.Code
		return f
	}
	crash := func(detail string) (f trial.Failure) {
		f.How, f.Message, f.Detail = trial.Check, "a node had exited", detail
		return f
	}
	silent := Entry{Signature: "a check failed"}
	silentOfNodes := ForNodes(map[string][]Entry{"TestSell/a": {silent}}, "TestSell")["TestSell/a"][0]
	entryOf := func(f trial.Failure) Entry {
		f = identified(f)
		e := Entry{Signature: f.Signature, Code: f.Code, Detail: f.Detail}
		if !f.IsReal {
			e.Seed = 7
		}
		return e
	}
	inTrial := trial.Failure{How: trial.Check, Message: "sold 2 times", Callers: []stack.Frame{helper, caller}}
	deadlock := trial.Failure{How: trial.Deadlock, Callers: []stack.Frame{caller}}
	testify := onReal(trial.Check, "Not equal", caller)
	for name, test := range map[string]struct {
		Entry
		trial.Failure
		want bool
	}{
		"another trial":              {entryOf(inTrial), inTrial, true},
		"another caller":             {entryOf(inTrial), trial.Failure{How: trial.Check, Message: "sold 2 times", Callers: []stack.Frame{helper, other}}, false},
		"on real Go":                 {entryOf(inTrial), onReal(trial.Check, "sold 3 times", caller), true},
		"at another line there":      {entryOf(inTrial), onReal(trial.Check, "sold 2 times", other), false},
		"with another message there": {entryOf(inTrial), onReal(trial.Check, "never sold", caller), false},
		"from real Go to a trial":    {entryOf(onReal(trial.Check, "sold 2 times", caller)), inTrial, true},
		"a deadlock times out":       {entryOf(deadlock), onReal(trial.Hang, ""), true},
		"a deadlock is no panic":     {entryOf(deadlock), onReal(trial.Panic, ""), false},
		"the same crash of a node":   {entryOf(crash("no quorum")), crash("no quorum"), true},
		"another crash of a node":    {entryOf(crash("no quorum")), crash("nil map"), false},

		"released, one of two messages": {Entry{Signature: "it fails on real Go: no tax; sold times"}, inTrial, true},
		"released, another message":     {Entry{Signature: "it fails on real Go: no tax"}, trial.Failure{Message: "no sale", Meaning: trial.Meaning{Identity: finding.Identity{Released: "no sale"}}, IsReal: true}, false},
		"released, by testify":          {Entry{Signature: "it fails on real Go"}, testify, true},
		"released, a hang with nodes":   {silentOfNodes, deadlock, true},
		"released, a check with nodes":  {silentOfNodes, inTrial, false},
		"a silent failure with nodes":   {Entry{Signature: silent.Signature, Detail: Silent, isOfNodes: true}, deadlock, false},
		"a hang without nodes":          {silent, deadlock, false},
		"released, too long":            {Entry{Signature: "it takes longer than the timeout", Seed: 1}, onReal(trial.Hang, ""), true},
	} {
		if got := test.Names(identified(test.Failure)); got != test.want {
			t.Errorf("%s: got %t for %+v and %+v", name, got, test.Entry, identified(test.Failure).Identity)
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
