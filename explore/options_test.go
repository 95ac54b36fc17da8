package explore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

// An option that a function would ignore is refused: the test would check less than it says.
func TestForeignOptions(t *testing.T) {
	onNode := func(context.Context, *dist.Node) error { return nil }
	for _, test := range []struct {
		name      string
		option    Option
		functions []string
	}{
		{"Only", Only("kill"), []string{"Faults", "Exchanges", "DiskErrors"}},
		{"Started", Started(onNode), []string{"Faults", "Exchanges"}},
		{"Lease", Lease(time.Second), []string{"Faults", "Exchanges", "Interleavings"}},
		{"Role", Role("leader", func(context.Context) (*dist.Node, error) { return nil, nil }), []string{"Faults"}},
		{"Action", Action("compact", onNode), []string{"Faults"}},
		{"Also", Also("replace"), []string{"Faults"}},
		{"AllowErrors", AllowErrors(), []string{"Exchanges"}},
		{"Before", Before(func(context.Context, *dist.Node, string) error { return nil }), []string{"Exchanges", "Interleavings"}},
		{"Except", Except("/metrics"), []string{"Exchanges", "Interleavings"}},
	} {
		for _, function := range []string{"Faults", "Exchanges", "Interleavings", "DiskErrors"} {
			err := collect(function, []Option{test.option}).err
			if slices.Contains(test.functions, function) {
				if err != nil {
					t.Errorf("%s refuses %s: %v", function, test.name, err)
				}
			} else if want := "the option " + test.name + " is for " + test.functions[0]; !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("%s with %s: got %v, want %q", function, test.name, err, want)
			}
		}
	}
}

func TestWithoutPartitions(t *testing.T) {
	defaults := new(options).kinds()
	losesRetries := faultplan.Step{Kind: "lost-message", Args: fault.Args{Window: time.Second}}
	if o := collect(forFaults, []Option{Without("cut", "sever")}); o.restrict(losesRetries).Args != losesRetries.Args {
		t.Error("other names change the steps of messages")
	}
	for _, name := range []string{"partition", "isolate"} {
		o := collect(forFaults, []Option{Without(name)})
		want := slices.DeleteFunc(slices.Clone(defaults), func(kind string) bool { return kind == "cut" || kind == "sever" })
		if got := o.kinds(); !slices.Equal(got, want) {
			t.Errorf("Without(%q) leaves %v, want %v", name, got, want)
		}
		if o.restrict(losesRetries).Args.Window != 0 {
			t.Errorf("Without(%q) loses the retries of a message", name)
		}
		if o := collect(forFaults, []Option{Without(name), Also("cut")}); o.check() != nil || !slices.Contains(o.kinds(), "cut") {
			t.Errorf("Without(%q) overrides Also: %v, %v", name, o.kinds(), o.check())
		}
	}
}

// An action does not change which faults a test gets, whatever kind has its name.
func TestActionNamedLikeKind(t *testing.T) {
	nop := func(context.Context, *dist.Node) error { return nil }
	move, late := Action("move", nop), Action("late-message", nop)
	defaults := new(options).kinds()
	for name, test := range map[string]struct {
		opts         []Option
		kinds, named []string
	}{
		"alone":             {[]Option{move}, defaults, nil},
		"in Only":           {[]Option{move, Only("kill", "move")}, []string{"kill"}, []string{"kill"}},
		"all of Only":       {[]Option{Only("move"), move}, nil, nil},
		"in Also":           {[]Option{move, Also("move")}, defaults, nil},
		"only the kind":     {[]Option{Only("move")}, []string{"move"}, []string{"move"}},
		"a default":         {[]Option{late}, defaults, nil},
		"a default in Also": {[]Option{late, Also("late-message")}, defaults, nil},
		"in Without":        {[]Option{late, Without("late-message")}, (&options{without: []string{"late-message"}}).kinds(), nil},
	} {
		o := collect(forFaults, test.opts)
		if err := o.check(); err != nil || !slices.Equal(o.kinds(), test.kinds) || !slices.Equal(o.namedKinds(), test.named) {
			t.Errorf("%s: got %v, of which %v have to hit, and %v; want %v and %v", name, o.kinds(), o.namedKinds(), err, test.kinds, test.named)
		}
	}
	if o := collect(forFaults, []Option{Action("compact", nop), Without("compact")}); o.check() == nil {
		t.Error("Without accepts the name of an action that is not a kind")
	}
}

func TestNamedWayHasToApply(t *testing.T) {
	applies := func(way string) bool { return way != "deadlock" }
	for want, opts := range map[string][]Option{
		"":             {Only("eof", "kill"), Without("kill", "deadlock")},
		"hit:deadlock": {Only("eof", "deadlock")},
	} {
		got := ""
		for _, item := range evidenceOfWays(collect(forExchanges, opts), applies, "why").Unmet() {
			got += item.Name()
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
