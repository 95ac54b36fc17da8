package session

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestToldOnce(t *testing.T) {
	bad := func(test string) error {
		return diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseConfig, Op: "get a cluster for " + test, Name: test, Err: errors.New("distributed.toml:3:1: unknown key\ndistributed.toml:4:1: another")})
	}
	var o told
	skipped := o.text("TestSkipped", true, bad("TestSkipped"))
	first := o.text("TestFirst", false, bad("TestFirst"))
	second := o.text("TestSecond", false, bad("TestSecond"))
	late := o.text("TestLate", true, bad("TestLate"))
	other := o.text("TestOther", false, diagnostics.Diagnose(diagnostics.Failure{Phase: diagnostics.PhaseConfig, Err: errors.New("distributed.toml:9:1: bad value")}))
	for _, whole := range []string{skipped, first, other} { // a skip is not seen without -v
		if !strings.Contains(whole, "remedy:") {
			t.Errorf("not whole:\n%s", whole)
		}
	}
	for _, short := range []string{second, late} {
		if strings.Contains(short, "remedy:") || !strings.Contains(short, "DIST-CONFIG-INVALID") || !strings.Contains(short, "unknown key") || !strings.Contains(short, "TestS") && !strings.Contains(short, "full diagnosis: see TestFirst") {
			t.Errorf("told again:\n%s", short)
		}
	}
	if !strings.Contains(second, "get a cluster for TestSecond") || !strings.Contains(second, "full diagnosis: see TestFirst") {
		t.Errorf("got\n%s", second)
	}
	if plain := o.text("TestPlain", false, io.EOF); plain != "EOF" {
		t.Errorf("got %q", plain)
	}
}

func TestFoldProblems(t *testing.T) {
	problem := func(node string, f diagnostics.Failure) lease.Problem {
		f.Phase, f.Node, f.Op = diagnostics.PhaseStop, node, "end "+node
		return lease.Problem{Node: node, Diagnosis: diagnostics.Diagnose(f), Fails: true}
	}
	left := func(node string) lease.Problem {
		return problem(node, diagnostics.Failure{Code: diagnostics.NodeExitUnnoticed, Exit: &diagnostics.Exit{Code: 1}})
	}
	panicked := problem("node-3", diagnostics.Failure{Code: diagnostics.NodePanic, Err: errors.New("a cleanup panicked: x")})
	got := foldProblems([]lease.Problem{left("node-1"), left("node-2"), panicked})
	if len(got) != 2 || got[0].Node != "node-3" || got[1].Node != "node-1" || !strings.Contains(got[1].Diagnosis.Error(), "the same on node-2") {
		t.Errorf("got %v", got)
	}
	told := left("node-2")
	told.Fails = false
	if got := foldProblems([]lease.Problem{left("node-1"), told}); len(got) != 2 {
		t.Errorf("what fails the test and what does not are one: %v", got)
	}
}
