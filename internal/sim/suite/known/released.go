package known

import (
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file reads the entries that earlier releases have written. No other code knows of their forms.

// ForNodes returns a copy of the entries of a package, by their tests, in which those of a top-level test know that it has nodes.
func ForNodes(entries map[string][]Entry, top string) map[string][]Entry {
	entries = maps.Clone(entries)
	for test, own := range entries {
		if transcript.Top(test) == top {
			entries[test] = slices.Clone(own)
			for i := range own {
				entries[test][i].isOfNodes = true
			}
		}
	}
	return entries
}

// Silent is the Detail of a test that has failed on real Go without a message. It only keeps its entry from being taken for one of
// release fffb06d7, which covers more.
const Silent = "without a message"

// namesAsReleased is Names for the signatures that are no longer written.
//
// Release fffb06d7 read the failures of simulated nodes from the output of go test. To it, one without a line of its own, such as a
// hang, was a check without a message. Release 6a951742 has two more kinds. One has the gists of all messages of a
// test on real Go. The other is that of a trial whose virtual time was longer than -timeout.
func (e Entry) namesAsReleased(f trial.Failure) bool {
	if e.isOfNodes && e.Seed == 0 && e.Signature == string(trial.Check) && e.Detail != Silent {
		return !f.IsReal && (f.How != trial.Check || f.Message == "")
	}
	if e.Signature == "it takes longer than the timeout" {
		return f.IsReal && f.How == trial.Hang
	}
	gists, ok := strings.CutPrefix(e.Signature, "it fails on real Go")
	return ok && slices.ContainsFunc(strings.Split(strings.TrimPrefix(gists, ": "), "; "), func(gist string) bool {
		return f.IsReal && isSameGist(gist, f.Released) || gist != "" && isSameGist(gist, f.Gist())
	})
}

// RareKinds returns the rare variations of the entry's trial. Release 6a951742 had only long stalls, and marked no entry as flaky.
func (e Entry) RareKinds() []vary.Kind {
	if !e.Flaky && slices.Contains(e.With, vary.Stall) {
		return append(slices.Clip(e.With), vary.LongStall)
	}
	return e.With
}
