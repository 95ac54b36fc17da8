package distkit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/cmd/internal/podsearch"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search/shard"
)

// A searchedPackage is a package with searches in its source.
type searchedPackage struct {
	searchSource // under the current build tags
	roster       shard.Roster

	searches []shard.Call      // those that are going to run
	bundle   *podsearch.Bundle // nil without -pods
	results  string            // the directory with the roster
}

// findSearches returns the matching packages that have searches. Their rosters have the searches that need other build tags.
func findSearches(ctx context.Context, patterns []string) (packages []*searchedPackage, err error) {
	finder := searchFinder{patterns, make(map[string]bool)}
	packageOf := func(s *searchSource) *searchedPackage {
		if i := slices.IndexFunc(packages, func(p *searchedPackage) bool { return p.dir == s.dir }); i >= 0 {
			return packages[i]
		}
		p := &searchedPackage{searchSource: searchSource{path: s.path, dir: s.dir}, roster: shard.Roster{Package: s.path}}
		packages = append(packages, p)
		return p
	}
	sources, err := finder.find(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, s := range sources {
		packageOf(s).searchSource = *s
	}
	sets, err := otherTags(ctx)
	if err != nil {
		return nil, err
	}
	for _, tags := range sets {
		if sources, err = finder.find(ctx, tags); err != nil {
			return nil, err
		}
		for _, s := range sources {
			packageOf(s).requireTagged(s, tags)
		}
	}
	return packages, nil
}

// requireTagged adds the searches that the package has only under other build tags.
func (p *searchedPackage) requireTagged(other *searchSource, tags []string) {
	why := "the search is built only with GOFLAGS=-tags=" + strings.Join(tags, ",")
	for test, surely := range other.tests {
		if _, built := p.tests[test]; surely && !built {
			p.roster.AddEvidence(test, evidence.Search.Unmet("", evidence.Machine, why))
		}
	}
	if len(p.roster.EvidenceItems) > 0 && p.tests == nil { // that says it all
		return
	}
	for method, searches := range other.methods {
		if searches && !p.methods[method] {
			p.roster.AddEvidence("", evidence.Search.Unmet(method, evidence.Machine, why))
		}
	}
	for _, file := range other.specFiles {
		if !slices.Contains(p.specFiles, file) {
			p.roster.AddEvidence("", evidence.Search.Unmet(file, evidence.Machine, why))
		}
	}
	for at, tests := range other.calls {
		if _, built := p.calls[at]; !built && !slices.ContainsFunc(tests, p.hasGap) {
			p.roster.AddEvidence(cmp.Or(tests...), evidence.Search.Unmet(at, evidence.Machine, why))
		}
	}
}

// hasGap reports whether the roster already says that a test, or one of its subtests, does not search at all.
func (p *searchedPackage) hasGap(test string) bool {
	for name, items := range p.roster.EvidenceItems {
		if shard.IsWithin(name, test) && slices.ContainsFunc(items, func(i evidence.Item) bool { return !i.Met && i.Subject == "" }) {
			return true
		}
	}
	return false
}

// plan compares the source with a run under shard.EnvList, and completes the roster.
func (p *searchedPackage) plan(run dryRun) (err error) {
	if p.searches, err = shard.Listed(run.output); err != nil {
		return err
	}
	reached := make(map[string]bool)
	for _, call := range p.searches {
		p.roster.Planned = append(p.roster.Planned, call.Name)
		reached[call.At] = true
	}
	// These meet the items of shards that lack their build tags.
	for _, file := range p.specFiles {
		p.roster.AddEvidence("", evidence.Search.Met(file))
	}
	for method, searches := range p.methods {
		if searches {
			p.roster.AddEvidence("", evidence.Search.Met(method))
		}
	}
	searches := func(test string) bool {
		return slices.ContainsFunc(p.searches, func(c shard.Call) bool { return c.Name == test || shard.IsWithin(c.Test, test) })
	}
	for test, reason := range run.skipped {
		if !searches(test) && !p.isOtherMethod(test) {
			p.roster.AddEvidence(test, shard.Skipped(reason))
		}
	}
	for test, surely := range p.tests {
		if surely && !searches(test) && !p.hasGap(test) {
			p.roster.AddEvidence(test, evidence.Search.Unmet("", evidence.Machine, "the test ends without calling explore.Run"))
		}
	}
	for at, tests := range p.calls {
		if reached[at] || !slices.ContainsFunc(tests, p.hasGap) {
			p.roster.AddEvidence(cmp.Or(tests...), evidence.Search.Item(at, reached[at], evidence.Machine, "this call of explore.Run is not reached"))
		}
	}
	return nil
}

// isOtherMethod reports whether a subtest belongs to a method of a suite that has no search.
func (p *searchedPackage) isOtherMethod(test string) bool {
	return slices.ContainsFunc(strings.Split(test, "/")[1:], func(name string) bool {
		searches, isMethod := p.methods[name]
		return isMethod && !searches
	})
}

// A dryRun is the outcome of a package's tests under shard.EnvList.
type dryRun struct {
	output  string
	skipped map[string]string // by test or subtest: its last line
}

// parseDryRun reads the output of go test -json.
func parseDryRun(events []byte) dryRun {
	var output strings.Builder
	last, skipped := make(map[string]string), make(map[string]string)
	for line := range bytes.Lines(events) {
		var e struct{ Action, Test, Output string }
		if json.Unmarshal(line, &e) != nil { // a message of the go command
			e.Output = string(line)
		}
		output.WriteString(e.Output)
		switch text := strings.TrimSpace(e.Output); {
		case e.Action == "skip" && e.Test != "":
			skipped[e.Test] = cmp.Or(last[e.Test], "it gives no reason")
		case text != "" && !strings.HasPrefix(text, "=== ") && !strings.HasPrefix(text, "--- "):
			last[e.Test] = text
		}
	}
	return dryRun{output.String(), skipped}
}

// addSpecs adds the specs of some files that a JSON report of Ginkgo lists as skipped or pending. go test sees none of them.
func (run dryRun) addSpecs(report []byte, files []string) {
	var suites []struct {
		SpecReports []struct {
			ContainerHierarchyTexts []string
			LeafNodeText, State     string
			LeafNodeLocation        struct{ FileName string }
			Failure                 struct{ Message string }
		}
	}
	json.Unmarshal(report, &suites) // in any case, a call that is not reached is a gap
	for _, suite := range suites {
		for _, spec := range suite.SpecReports {
			if (spec.State == "skipped" || spec.State == "pending") && slices.Contains(files, filepath.Base(spec.LeafNodeLocation.FileName)) {
				texts := slices.DeleteFunc(append(spec.ContainerHierarchyTexts, spec.LeafNodeText), func(text string) bool { return text == "" })
				run.skipped[strings.Join(texts, " ")] = cmp.Or(spec.Failure.Message, "the spec is "+spec.State)
			}
		}
	}
}

// gapLines returns the gaps in the rosters of some packages. Each line begins with a newline.
func gapLines(packages []*searchedPackage) (lines string) {
	for _, p := range packages {
		for _, test := range slices.Sorted(maps.Keys(p.roster.EvidenceItems)) {
			for _, line := range (evidence.Policy{}).Decide(evidence.Evidence{Test: test, Items: p.roster.EvidenceItems[test]}).Lines {
				lines += "\n" + line
			}
		}
	}
	return lines
}

// sourceRosters returns rosters for packages whose shards were plain runs of go test, which leave none. Only the source can tell
// what those have left out, and it cannot tell why.
func sourceRosters(ctx context.Context, paths []string) (rosters []*shard.Roster) {
	if paths == nil {
		return nil
	}
	packages, err := findSearches(ctx, paths)
	if err != nil {
		for _, path := range paths {
			r := &shard.Roster{Package: path}
			r.AddEvidence("", evidence.Search.Unmet(path, evidence.Machine, fmt.Sprint("cannot tell whether the package has other searches: ", err)))
			rosters = append(rosters, r)
		}
	}
	for _, p := range packages {
		for test, surely := range p.tests {
			if surely {
				p.roster.AddEvidence(test, evidence.Search.Unmet("", evidence.Machine, "no shard has a result of this search")) // unless the merge finds one
			}
		}
		rosters = append(rosters, &p.roster)
	}
	return rosters
}
