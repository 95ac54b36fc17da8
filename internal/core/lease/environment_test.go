package lease

import (
	"maps"
	"slices"
	"testing"

	"github.com/distkit/dist/config"
)

func TestEnvironment(t *testing.T) {
	env := []string{"ENGINE=new", "GODEBUG=x=1", "_JAVA_OPTIONS=-ea", "_=/bin/go", "VSCODE_PID=7"}
	for name, tt := range map[string]struct {
		program config.Program
		want    []string
	}{
		"command":   {want: []string{"ENGINE", "GODEBUG", "_JAVA_OPTIONS"}},
		"own value": {config.Program{Env: map[string]string{"ENGINE": "old"}}, []string{"GODEBUG", "_JAVA_OPTIONS"}},
		"image":     {program: config.Program{Image: "redis"}},
		"inputs":    {program: config.Program{Inputs: new([]string)}},
	} {
		r := Request{Groups: []Group{{Program: &tt.program}}}
		if got := slices.Sorted(maps.Keys(r.Environment(env))); !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
