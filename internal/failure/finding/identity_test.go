package finding

import (
	"errors"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/runtime/diagnostics"
)

func exit(status int, log string) Identity {
	return Classify(0, diagnostics.Diagnose(diagnostics.Failure{
		Phase: diagnostics.PhaseCall, Node: "node-1", Exit: &diagnostics.Exit{Code: status}, Log: strings.Split(log, "\n"),
	})).Identity
}

// goPanic returns the log of a panic with some functions on its stack.
func goPanic(message string, functions ...string) string {
	log := "panic: " + message + "\n\ngoroutine 7 [running]:\n"
	for _, f := range functions {
		log += f + "(0xc0)\n\t/gone/a.go:12 +0x1d\n"
	}
	return log
}

func race(first, second string) string {
	return "WARNING: DATA RACE\nWrite at 0xc0 by goroutine 7:\n  runtime.mapassign()\n      /go/map.go:1 +0x0\n  " + first + "()\n      /gone/a.go:3 +0x1\n\n" +
		"Previous read at 0xc0 by main goroutine:\n  " + second + "()\n      /gone/a.go:9 +0x1\n"
}

func testifyMessage(lines ...string) Message {
	return Sprintf("\n%s", "\tError Trace:\t/src/a_test.go:12\n\tError:      \t"+strings.Join(lines, "\n\t            \t")+"\n\tTest:       \tTestX/trial-3\n")
}

// Users' plans have these texts. A change makes their known failures fail their tests.
func TestIdentitiesAreStable(t *testing.T) {
	check := func(m Message) Identity {
		c := m.check()
		c.Calls = nil
		return Finding{}.Because("check", []blame.Check{c}).Identity
	}
	for want, all := range map[string][]Identity{
		"a node exited: panic term is stale, in raft.(*Node).elect": {
			exit(2, goPanic("term 7 is stale", "example.com/raft.(*Node).elect", "main.get")),
			exit(2, goPanic("term 12 is stale", "log.Panicf", "example.com/raft.(*Node[...]).elect", "main.put")),
		},
		"a node exited: panic no, in main.mustSync < main.put": {exit(2, goPanic("no", "main.mustSync", "main.put", "main.main"))},
		"a node exited: panic no, in serve": {
			exit(2, goPanic("no", "main.serve.func1")), exit(2, goPanic("no", "main.main.(*S).serve.func7.2")), exit(2, goPanic("no", "main.serve-range1")),
		},
		"a node exited: FATAL no log, in main.go":                    {exit(1, "F1226 13:02:31.511207   18666 main.go:58] no log")},
		"a node exited: panicked no leader, in main.rs":              {exit(101, "thread 'main' panicked at gone/main.rs:4:5:\nno leader")},
		"a node exited: java.io.IOException gone, in a.B.lambda$run": {exit(1, "java.io.IOException: gone\n\tat a.B.lambda$run$3(B.java:5)")},
		"a node exited: AssertionError two leaders, in elect": {
			exit(1, "  ^\n\nAssertionError [ERR_ASSERTION]: two leaders\n    at elect (/gone/s.js:1:36)\n    at listOnTimeout (node:internal/timers:581:17) {\n  actual: 1\n}\n\nNode.js v20.20.2"),
		},
		"a node exited without naming a cause: exit status 1 (last log line: two leaders in term)": {
			exit(1, "serving\n2026/01/02 03:04:05 two leaders in term 9"), exit(1, "Mon Jan  2 03:04:05 CET 2026 two leaders in term 10\nexit status 1"),
		},
		"a node exited without naming a cause: exit status 3 (last log line: none)": {exit(3, "")},
		"a node exited: ERROR slow disk (last log line: two leaders)":               {exit(1, "ERROR slow disk\ntwo leaders")},
		"a node exited: open no such file (about: index)":                           {exit(1, "2026/01/02 03:04:05 open /tmp/7/index: no such file")},
		"data race, in main.get and main.put":                                       {exit(66, race("main.get", "main.put")), exit(66, race("main.put", "main.get"))},

		"check: key is lost": {
			check(Sprintf("key %q is lost", "apple")), check(Sprintf("key %s is lost", "k7")), check(Sprintf("key %-5v is lost: %v", true, nil)), check(Sprintln(errors.New(`key "pear" is lost`))),
			check(Sprintln("key 7:\n  is lost\n  and more")),
		},
		"check: put not the leader":                      {check(Sprintln(errors.New(`put "k": "not the leader"`)))},
		"check: lost (about: Ann Lee)":                   {check(Sprintf("lost %q", "Ann Lee"))},
		"check: invariant is broken (about: durability)": {check(Sprintf("invariant %s is broken", "durability"))},
		"check: Expected nil but got no quorum":          {check(testifyMessage(`Expected nil, but got: &errors.errorString{s:"no quorum"}`))},
		"check: Not equal (about: Balance)":              {check(testifyMessage("Not equal: ", "expected: 1", "Diff:", "--- Expected", "- Balance: (int) 1,", "+ Balance: (int) 2,"))},
		"check: stale":                                   {check(Sprintf("%s", "stale"))},
		"check: Received unexpected error no quorum":     {check(testifyMessage("Received unexpected error:", "node-2: no quorum"))},
		"check: Not equal":                               {check(testifyMessage("Not equal: ", "expected: kv.Row{Live:true}", "actual  : kv.Row{Live:false}"))},
	} {
		for _, id := range all {
			if got := id.Title(); got != want {
				t.Errorf("got  %s\nwant %s", got, want)
			}
		}
	}
}

func TestCovers(t *testing.T) {
	failure := Identity{Signature: "lost", Code: []string{"a()", ""}, Detail: "bye", Released: "a.go:1"}
	for want, marks := range map[bool]Set{
		true:  {failure, failure.Broad(), {Signature: "lost"}, {Signature: "lost", Code: []string{"", "b()"}}, {Signature: "a.go:1"}},
		false: {{}, {Signature: "stale"}, {Signature: "lost", Code: []string{"b()"}}, {Signature: "lost", Detail: "hello"}},
	} {
		for _, mark := range marks {
			if mark.Covers(failure) != want {
				t.Errorf("%+v covers the failure: want %t", mark, want)
			}
		}
	}
}

func TestReleasedSignatures(t *testing.T) {
	for _, test := range []struct {
		saved   string
		failure Identity
		want    bool
	}{
		{"a node exited: panic no @ main.get at a.go:12", exit(2, goPanic("no", "main.get")), true},
		{"a node exited: exit status 1", exit(1, ""), true},
		{"a node exited: exit status 1", exit(1, "two leaders"), false},
	} {
		if got := (Set{{Signature: test.saved}}).Has(test.failure); got != test.want {
			t.Errorf("%q covers %+v: %t", test.saved, test.failure, got)
		}
	}
}

func TestReleasedSignaturesOmitTheGuard(t *testing.T) {
	var signature string
	catch.Call(func() { signature = Sprintln("wrong").Released("here") }, func(catch.Outcome) {})
	if strings.Count(signature, "identity_test.go:") != 2 || strings.Contains(signature, "catch.go") {
		t.Errorf("got %q, want two places in this file and none in package catch", signature)
	}
}
