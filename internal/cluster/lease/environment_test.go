package lease

import (
	"maps"
	"regexp"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/config"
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

// The matcher would take any other wildcard literally, so that its pattern matches nothing.
func TestIncidentalPatternsAreNamesOrPrefixes(t *testing.T) {
	valid := regexp.MustCompile(`^\w+\*?$`)
	for _, pattern := range incidentalPatterns() {
		if !valid.MatchString(pattern) {
			t.Errorf("%q is not a name, or a prefix followed by *: list each name", pattern)
		}
	}
}

func TestPromptsAreIncidental(t *testing.T) {
	env := []string{"PS0=", "PS1=$ ", "PS4=+", "RPROMPT=%T", "VIRTUAL_ENV_PROMPT=tools", "PS5=on", "PSQLRC=rc", "PROMPT_FILE=a", "VIRTUAL_ENV=b"}
	r := Request{Groups: []Group{{Program: new(config.Program)}}}
	want := []string{"PROMPT_FILE", "PS5", "PSQLRC", "VIRTUAL_ENV"}
	if got := slices.Sorted(maps.Keys(r.Environment(env))); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
