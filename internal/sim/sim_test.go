package sim

import (
	"flag"
	"reflect"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

func TestOwnFlags(t *testing.T) {
	defined := flag.NewFlagSet("", flag.ContinueOnError)
	defined.String("test.run", "", "")
	defined.Bool("test.v", false, "")
	defined.Bool("test.short", false, "")
	defined.Int("keys", 0, "")
	got := ownFlags(defined, strings.Fields("-test.run X -test.v -keys 3 -ginkgo.v=true -test.short --keys=4 file -keys=5"))
	if want := "-keys 3 -test.short --keys=4"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFirstDifference(t *testing.T) {
	for _, test := range []struct{ a, b, want string }{
		{"a b c", "a x c", "b\n  x"},
		{"a", "a b", "nothing more\n  b"},
		{"a b", "a", "b\n  nothing more"},
	} {
		if got := firstDifference(strings.Fields(test.a), strings.Fields(test.b)); !strings.HasSuffix(got, test.want) {
			t.Errorf("%+v: got %q", test, got)
		}
	}
}

func TestOrigin(t *testing.T) {
	spec := trial.Spec{Plan: faultplan.Plan{Seed: 7}, FileMisses: map[string]int{"wal": 2}, Proven: []string{"compact"}}
	drawn := faultplan.Plan{Seed: 7, Steps: []faultplan.Step{{Kind: fault.Kill, Nodes: []faultplan.Target{"node-1"}}}}
	drawn.Origin = encodeOrigin(spec, drawn)
	saved, err := faultplan.Parse("plan.json", faultplan.File{Plan: drawn}.Format())
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := decodeOrigin(saved.Plan); !ok || !reflect.DeepEqual(got, spec) {
		t.Errorf("got %+v, %t; want %+v", got, ok, spec)
	}
	for name, change := range map[string]func(*faultplan.Plan){
		"fewer steps":      func(p *faultplan.Plan) { p.Steps = nil },
		"another schedule": func(p *faultplan.Plan) { p.Schedule++ },
		"a cut origin":     func(p *faultplan.Plan) { p.Origin = p.Origin[:20] },
		"no origin":        func(p *faultplan.Plan) { p.Origin = "" },
	} {
		changed := drawn
		change(&changed)
		if _, ok := decodeOrigin(changed); ok {
			t.Errorf("a plan with %s would be drawn again", name)
		}
	}
}
