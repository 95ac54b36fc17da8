package suite

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sim/setting"
)

// This file notices a replay that has not had its failure. It cannot tell a fix from a run that has merely taken another path, and so
// must not look like the proof of one.

// platform returns what a trial of the package depends on beyond its code and its inputs, as setting.From has it.
func (p *Package) platform() string {
	if p.built == nil {
		return ""
	}
	version, _, _ := strings.Cut(p.built.GoVersion, " ") // experiments may follow
	return version + "/" + p.built.GOARCH
}

// replay returns the command that repeats a failure of a configuration.
func (r *run) replay(p *Package, c trialConfig) string {
	return setting.From.Add(r.command(p, c), p.platform()).String()
}

// divergence says why the replay of a failure has had none in a package. It returns "" if it has, or if the run is no such replay.
func (r *run) divergence(p *Package) string {
	hasRun := slices.ContainsFunc(p.Tests, func(t *Test) bool { return t.Seeds > 0 && t.isSimulated() })
	hasFailed := slices.ContainsFunc(p.withMain(), func(t *Test) bool {
		return slices.ContainsFunc(t.failures(), func(f *Failure) bool { return !f.IsReal })
	})
	if r.From == "" && r.Shrunk == nil || r.For > 0 || !hasRun || hasFailed {
		return ""
	}
	const diverged = "the replay diverged: "
	version, arch, _ := strings.Cut(r.From, "/")
	switch own := p.platform(); {
	case r.From == "" || r.From == own:
		return diverged + "its failure has not occurred, so the code or its inputs have changed; to confirm a fix, try new seeds"
	case !strings.HasPrefix(own, version+"/"):
		return fmt.Sprintf("%sits failure was found with %s, and this is %s; set GOTOOLCHAIN=%s", diverged, r.From, own, version)
	default:
		return fmt.Sprintf("%sits failure was found on %s, and this is %s; unless the code has changed, run it there, or try new seeds", diverged, arch, p.built.GOARCH)
	}
}
