package requirement

import (
	"slices"
	"strings"
	"testing"
)

// TestArgsOfGroups covers arguments and variables that name no group: all programs get them, wherever the groups are declared.
func TestArgsOfGroups(t *testing.T) {
	kv, client, queue := Group{Name: "kv", Nodes: 2, Program: "kv"}, Group{Name: "client", Nodes: 1}, Group{Name: "queue", Nodes: 1, Program: "nats"}
	call := Requirement{Args: []string{"--stale"}, Env: []string{"A=b"}}
	for _, test := range []struct {
		groups []Group
		error  string
	}{
		{[]Group{client, kv}, ""},
		{[]Group{kv, queue}, ""},
		{[]Group{client}, "arguments and variables need a program: none of the groups client has one"},
	} {
		for how, r := range map[string]Requirement{
			"directive": first(Merge(Requirement{Groups: test.groups}, call)),
			"call":      first(Merge(Requirement{}, Requirement{Groups: test.groups, Args: call.Args, Env: call.Env})),
			"default":   call.WithDefault(Requirement{Groups: test.groups}),
		} {
			err := r.Validate()
			if test.error != "" {
				if err == nil || !strings.Contains(err.Error(), test.error) {
					t.Errorf("%s, %v: %v", how, test.groups, err)
				}
				continue
			}
			for _, g := range r.Groups {
				if err != nil || g.Program != "" && (!slices.Equal(g.Args, call.Args) || !slices.Equal(g.Env, call.Env)) {
					t.Errorf("%s: %+v, %v", how, r, err)
				}
			}
		}
	}
	if kv.Args != nil {
		t.Error("the directive's own groups were changed")
	}
}

func first(r Requirement, _ error) Requirement { return r }
