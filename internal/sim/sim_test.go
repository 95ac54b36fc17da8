package sim

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

func TestFirstDifference(t *testing.T) {
	trace := func(messages string) []sched.Effect {
		q := sched.NewStepped(1)
		for message := range strings.FieldsSeq(messages) {
			q.Record("node-1", "sends to", "node-2", []byte(message))
		}
		return q.Trace.Effects()
	}
	padding := strings.Repeat("-", 1000)
	for _, test := range []struct{ a, b, want string }{
		{"a b c", "a x c", `(?s)from byte 0: "b"\n.*from byte 0: "x"$`},
		{padding + "b" + padding, padding + "x", `(?s)from byte 960: "-{40}b-{39}"\n.*from byte 960: "-{40}x"$`},
		{"a", "a b", `nothing more\n  at 0s, node-1 sends to node-2`},
		{"a b", "a", `sends to .*\n  nothing more$`},
		{"a b", "a b", `identical in the 2 events`},
	} {
		if got := firstDifference(trace(test.a), trace(test.b)); !regexp.MustCompile(test.want).MatchString(got) {
			t.Errorf("got %q, want %s", got, test.want)
		}
	}
}

func TestOrigin(t *testing.T) {
	spec := trial.Spec{Plan: faultplan.Plan{Seed: 7}, FileMisses: map[string]int{"wal": 2}, Proven: []string{"compact"}}
	drawn := faultplan.Plan{Seed: 7, Steps: []faultplan.Step{{Kind: fault.Kill, Nodes: []faultplan.Target{"node-1"}}}}
	drawn.Choices = []faultplan.Choice{{Value: "db://app:pw@db"}} // which the file masks
	drawn.Origin = encodeOrigin(spec, drawn)
	saved, err := faultplan.Parse("plan.json", faultplan.File{Plan: drawn}.Format())
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := decodeOrigin(saved.Plan); !ok || !reflect.DeepEqual(got, spec) {
		t.Errorf("got %+v, %t; want %+v", got, ok, spec)
	}
	for name, change := range map[string]func(*faultplan.Plan){
		"fewer steps":            func(p *faultplan.Plan) { p.Steps = nil },
		"another schedule":       func(p *faultplan.Plan) { p.Schedule++ },
		"a cut origin":           func(p *faultplan.Plan) { p.Origin = p.Origin[:20] },
		"the origin of c6e1504b": func(p *faultplan.Plan) { _, p.Origin, _ = strings.Cut(p.Origin, ".") },
		"no origin":              func(p *faultplan.Plan) { p.Origin = "" },
	} {
		changed := drawn
		change(&changed)
		if _, ok := decodeOrigin(changed); ok {
			t.Errorf("a plan with %s would be drawn again", name)
		}
	}
}

func TestOriginHoldsManyPointsWithCode(t *testing.T) {
	spec := trial.Spec{Plan: faultplan.Plan{Seed: 7}, Points: make(point.Table)}
	for i := range point.Max {
		name := fmt.Sprint("write wal, in storage.write #", i, strings.Repeat(", called by storage.(*Engine).appendEntries #1", 11))
		spec.Points.Pass(point.Working, fault.KillAt, name)
	}
	drawn := spec.Plan
	drawn.Origin = encodeOrigin(spec, drawn)
	if got, ok := decodeOrigin(drawn); !ok || !reflect.DeepEqual(got, spec) {
		t.Errorf("an origin of %d bytes does not hold the spec", len(drawn.Origin))
	}
}

func TestReleasedOriginHasNoCode(t *testing.T) {
	saved, err := faultplan.Read(os.DirFS("../../testdata/released/cbb45583"), "search/testdata/dist/TestStorm/62e75381.json")
	if err != nil {
		t.Fatal(err)
	}
	if spec, ok := decodeOrigin(saved.Plan); !ok || !spec.NoCode || spec.Plan.Seed != saved.Seed {
		t.Errorf("got %+v, %t", spec, ok)
	}
}

func TestRelocateQuotesCommands(t *testing.T) {
	got := relocate("see /in/log\ngo tool distkit check /in/history\n", "/in", "/a b")
	if want := "see /a b/log\ngo tool distkit check '/a b'/history\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
