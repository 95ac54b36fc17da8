package known

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
)

// This file reads the entries that release 6a951742 has written.

// namesAsReleased is Names for the two kinds of signature that only that release has written. One has the gists of all messages of a
// test on real Go. The other is that of a trial whose virtual time was longer than -timeout.
func (e Entry) namesAsReleased(f sim.Failure) bool {
	if e.Signature == "it takes longer than the timeout" {
		return f.IsReal && f.How == sim.Hang
	}
	gists, ok := strings.CutPrefix(e.Signature, "it fails on real Go")
	return ok && slices.ContainsFunc(strings.Split(strings.TrimPrefix(gists, ": "), "; "), func(gist string) bool {
		return f.IsReal && isSameGist(gist, f.Released) || gist != "" && isSameGist(gist, f.Gist())
	})
}

// RareKinds returns the rare variations of the entry's trial. That release had only long stalls, and marked no entry as flaky.
func (e Entry) RareKinds() []vary.Kind {
	if !e.Flaky && slices.Contains(e.With, vary.Stall) {
		return append(slices.Clip(e.With), vary.LongStall)
	}
	return e.With
}
