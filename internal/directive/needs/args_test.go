package needs

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/requirement"
)

// TestArgsOfGroups covers arguments and variables that name no group: all programs get them, wherever the groups are declared.
func TestArgsOfGroups(t *testing.T) {
	kv, client, queue := requirement.Group{Name: "kv", Nodes: 2, Program: "kv"}, requirement.Group{Name: "client", Nodes: 1}, requirement.Group{Name: "queue", Nodes: 1, Program: "nats"}
	call := requirement.Requirement{Args: []string{"--stale"}, Env: []string{"A=b"}}
	for _, test := range []struct {
		groups []requirement.Group
		error  string
	}{
		{[]requirement.Group{client, kv}, ""},
		{[]requirement.Group{kv, queue}, ""},
		{[]requirement.Group{client}, "arguments and variables need a program: none of the groups client has one"},
	} {
		for how, r := range map[string]requirement.Requirement{
			"directive": first(Merge(requirement.Requirement{Groups: test.groups}, call)),
			"call":      first(Merge(requirement.Requirement{}, requirement.Requirement{Groups: test.groups, Args: call.Args, Env: call.Env})),
			"default":   WithDefault(call, requirement.Requirement{Groups: test.groups}),
		} {
			err := Validate(r)
			if test.error != "" {
				if err == nil || !strings.Contains(err.Error(), test.error) {
					t.Errorf("%s, %v: %v", how, test.groups, err)
				}
				continue
			}
			for _, g := range r.Groups {
				if err != nil || g.Program != "" && (!slices.Equal(g.Args, call.Args) || !slices.Equal(g.Env, call.Env)) {
					t.Errorf("%s: %+v, %v", how, Format(r), err)
				}
			}
		}
	}
	if kv.Args != nil {
		t.Error("the directive's own groups were changed")
	}
}

func first(r requirement.Requirement, _ error) requirement.Requirement { return r }
