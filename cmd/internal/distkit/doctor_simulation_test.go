package distkit

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sim/support"
)

func TestCheckSimulation(t *testing.T) {
	release := support.Releases[0]
	for _, test := range []struct {
		goos, version, commands string
		status                  status
		text, details           string
	}{
		{"linux", release, "", fine, release, ""},
		{"linux", release, "b a", fine, release, "programs that cannot be simulated: a, b"},
		{"linux", release, "a b c d e f g", fine, release, "programs that cannot be simulated: a, b, c, d, e, and 2 more"},
		{"darwin", release, "a", warning, "not darwin/amd64", ""},
		{"linux", "go1.20", "", warning, "GOTOOLCHAIN", ""},
		{"linux", "", "", warning, "go command", ""},
	} {
		cfg := config.Default()
		cfg.Programs["kv"] = &config.Program{Package: "./kv"}
		for name := range strings.FieldsSeq(test.commands) {
			cfg.Programs[name] = &config.Program{Command: []string{name}}
		}
		c := checkSimulation(new(check), cfg, test.goos, "amd64", test.version)
		if c.Status != test.status || !strings.Contains(c.Text, test.text) || strings.Join(c.Details, "\n") != test.details {
			t.Errorf("got %+v, want %+v", *c, test)
		}
	}
}
