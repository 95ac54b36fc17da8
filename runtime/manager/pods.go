package manager

import (
	"os"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/runtime/diagnostics"
)

// passEnv returns pass_env, and the names of the variables that the test has set. It goes by their values, because the cleanup
// of t.Setenv sets a variable too, and must not send its original value to the pods of later tests.
func passEnv(c *config.Config) []string {
	names, inherited := slices.Clone(c.Kubernetes.PassEnv), rerun.Env()
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); !slices.Contains(inherited, v) {
			names = append(names, name)
		}
	}
	return names
}

// Withheld returns a note for a failure of nodes in pods, which names the variables that they did not get. It returns "" if there
// are none, or the nodes are on this machine.
func (r *Request) Withheld(failure string) string {
	if !isAway(r.Config) {
		return ""
	}
	return placement.Withheld(os.Environ(), passEnv(r.Config), failure)
}

// noteWithheld adds the note of Withheld to the remedies of a diagnosis, if that is about a node that has failed to start.
func (r *Request) noteWithheld(d *diagnostics.Diagnosis) *diagnostics.Diagnosis {
	if strings.HasPrefix(string(d.Code), "DIST-NODE-") || d.Code == diagnostics.ProgramNotReady || d.Code == diagnostics.ProgramInit {
		if note := r.Withheld(d.Error()); note != "" {
			d.Remedies = append(slices.Clip(d.Remedies), note)
		}
	}
	return d
}
