package explore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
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
