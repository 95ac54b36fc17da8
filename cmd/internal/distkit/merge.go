package distkit

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/report/kept"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/text/plural"
)

const mergeHelp = `usage: go tool distkit merge [-o dir] DIR...

Adds up the searches whose artifacts are in or below the directories. Run it in
the module, at the commit that was searched.

It saves the best plan of each new failure in its package's testdata/dist, and
lists the failures that are new, known, or no longer there. It writes one page
with a report of each failure and, under GitHub Actions, a job summary. A shard
that was cut short, is damaged or is from another revision than this checkout is
reported, and so is whatever no shard has covered.

  -o dir   write the pages to this directory, instead of among the artifacts

Examples:

  go tool distkit merge shards/*
  go tool distkit merge -o /tmp/merged shard-1 shard-2

Exit status: 0 if the searches passed or were skipped, 1 if one has a failure
that is not known, 2 if one is not checked, if a result is missing or cannot be
trusted, and for usage.
`

func setupMerge(flags *flag.FlagSet) action {
	out := flags.String("o", "", "")
	return func(ctx context.Context, args []string, s streams) error {
		if len(args) == 0 {
			return errors.New("no directory: name the artifact directories of the shards (go tool distkit help merge)")
		}
		return mergeShards(ctx, args, *out, s)
	}
}

// A merger makes a digest of some shards. It writes only to out, and to the plans of this repository's packages.
type merger struct {
	digest
	out          string
	dirs         map[string]string // by package; "" if it has no tests here
	fingerprints map[string]string // by the directory of a module
	failed       bool
}

// mergeShards implements distkit merge.
func mergeShards(ctx context.Context, dirs []string, out string, s streams) error {
	in, err := shard.Load(dirs...)
	if err != nil {
		return err
	}
	return mergeResults(ctx, in, out, s)
}

func mergeResults(ctx context.Context, in shard.Input, out string, s streams) (err error) {
	m := &merger{dirs: make(map[string]string), fingerprints: make(map[string]string)}
	m.Problems = in.Problems
	if m.out, err = outputDir(out, "merged"); err != nil {
		return err
	}
	in.Rosters = append(in.Rosters, sourceRosters(ctx, m.withoutRoster(in))...)
	searches := shard.Merge(in, m.fingerprint)
	for _, search := range searches {
		if search.Begun {
			m.add(search)
		}
		m.settle(search)
	}
	if !m.failed && !slices.ContainsFunc(searches, (*shard.Search).HasEvidence) {
		m.Problems = append(m.Problems, "nothing was tested: no search has passed")
	}

	status := exitOK
	switch {
	case m.failed:
		status, m.Verdict = exitFailed, "failed"
	case m.Problems != nil:
		status, m.Verdict = exitTrouble, "not checked"
	case m.Gaps != nil:
		m.Verdict = "skipped"
	default:
		m.Verdict = "passed"
	}
	m.Verdict += ": " + plural.Either(len(m.Searches), "search", "searches") + ", " + plural.Of(len(in.Results), "shard")
	if m.Gaps != nil {
		m.Verdict += ", " + plural.Of(len(m.Gaps), "gap")
	}
	page := filepath.Join(m.out, "index.html")
	fmt.Fprint(s.out, m.text())
	if err := errors.Join(m.writePage(page), addStepSummary(m.markdown())); err != nil {
		return err
	}
	fmt.Fprintln(s.out, "page:", page)
	return failed(status)
}

// outputDir creates dir or, if dir is "", a new directory with the given name among the artifacts.
func outputDir(dir, name string) (string, error) {
	if dir != "" {
		return dir, os.MkdirAll(dir, 0o777)
	}
	cfg, err := config.Load(".")
	if err != nil {
		return "", err
	}
	base, err := artifacts.Base(cfg.Artifacts.Dir)
	if err != nil {
		return "", err
	}
	var store artifacts.Store
	store.Of(base, name)
	return store.Dir()
}

func (m *merger) dirOf(pkg string) string {
	dir, ok := m.dirs[pkg]
	if !ok {
		dir = source.PackageDir(pkg)
		if tests, _ := fs.Glob(os.DirFS(dir), "*_test.go"); tests == nil {
			dir = ""
		}
		m.dirs[pkg] = dir
	}
	return dir
}

func (m *merger) fingerprint(pkg string) string {
	if m.dirOf(pkg) == "" {
		return ""
	}
	module := goflags.Root(m.dirOf(pkg))
	if _, ok := m.fingerprints[module]; !ok {
		m.fingerprints[module] = shard.Fingerprint(module)
	}
	return m.fingerprints[module]
}

// withoutRoster returns the packages of this repository that have results, but no roster.
func (m *merger) withoutRoster(in shard.Input) (paths []string) {
	done := make(map[string]bool)
	for _, r := range in.Rosters {
		done[r.Package] = true
	}
	for _, r := range in.Results {
		if !done[r.Package] && m.dirOf(r.Package) != "" {
			paths = append(paths, r.Package)
		}
		done[r.Package] = true
	}
	return paths
}

// settle accounts for what a search has to exercise, under the configuration of its package.
func (m *merger) settle(s *shard.Search) {
	if len(s.EvidenceItems.Unmet()) == 0 {
		return
	}
	cfg, err := config.Load(m.dirOf(s.Package))
	if err != nil {
		m.Problems = append(m.Problems, fmt.Sprintf("cannot tell which gaps %s allows: %v", s.Package, err))
		cfg = config.Default()
	}
	v := evidence.PolicyOf(cfg).Decide(evidence.Evidence{Test: s.Test, Items: s.EvidenceItems})
	m.Notes = append(m.Notes, v.Notes...)
	for _, line := range v.Lines {
		if line != evidence.StrictFailure {
			line += " in " + s.Package
		}
		if v.Outcome == evidence.Skip {
			m.Gaps = append(m.Gaps, line)
		} else if !slices.Contains(m.Problems, line) {
			m.Problems = append(m.Problems, line)
		}
	}
}

func (m *merger) add(s *shard.Search) {
	name := s.Package + " " + s.Test
	m.Searches = append(m.Searches, digestSearch{name, s.Totals.Counts() + " on " + plural.Of(s.Shards, "shard"), s.Totals.Coverage() + s.Totals.Excuses()})
	m.Notes = append(m.Notes, s.Notes...)
	for _, problem := range s.Problems {
		m.Problems = append(m.Problems, s.Test+": "+problem)
	}
	dir, err := filepath.Rel(source.WorkDir, m.dirOf(s.Package))
	if err != nil {
		m.Problems = append(m.Problems, fmt.Sprintf("package %s has no tests here, so no plan was saved for it: merge in its module", s.Package))
	}
	plans := corpus.Corpus{Base: source.WorkDir, Dir: filepath.Join(dir, corpus.Dir(s.Test))}
	for _, f := range s.Findings {
		row := digestRow{State: stateNew, Test: s.Test, Text: f.Failure, Found: plural.Of(f.Count, "time"), Report: m.writeReport(f)}
		for i, step := range f.Steps {
			row.Steps = append(row.Steps, step.Text(i))
		}
		if err == nil {
			row.State, row.Plan = m.save(plans, s, f)
		}
		m.failed = m.failed || row.State != stateKnown
		m.Rows = append(m.Rows, row)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Replays)) {
		r := s.Replays[name]
		row := digestRow{State: stateKnown, Test: s.Test, Text: r.Known, Plan: filepath.Join(plans.Dir, name)}
		if r.Is(judge.Passed) && !r.Unsure {
			row.State, row.Text = stateGone, r.Known+` (its "known" can go)`
		}
		if r.Known != "" {
			m.Rows = append(m.Rows, row)
		}
	}
}

// save saves the plan of a finding, unless a saved plan already has that failure. A saved plan that passed on the
// shards does not count: it is the regression test of an earlier bug with the same symptom.
func (m *merger) save(plans corpus.Corpus, s *shard.Search, f *shard.Finding) (state, path string) {
	saved, _ := plans.List() // Add reports the error
	state = stateNew
	for _, p := range saved {
		switch replay := s.Replays[filepath.Base(p.Path)]; {
		case replay.Is(judge.Failed) && p.Known == "" && (f.IsLike(p.File) || p.Seed == f.Seed):
			return stateFailing, p.Path
		case p.Known != "" && p.Identity.Covers(f.Identity):
			state, path = stateKnown, p.Path
		case path == "" && p.Known == "" && f.IsLike(p.File) && (!replay.Is(judge.Passed) || replay.Unsure):
			path = p.Path
		}
	}
	if path != "" {
		return state, path
	}
	p, err := plans.Add(f.File)
	if err != nil {
		m.Problems = append(m.Problems, fmt.Sprintf("cannot save a plan of %s: %v", s.Test, err))
		return state, ""
	}
	if warning := plans.Ignored(p); warning != "" {
		m.Notes = append(m.Notes, warning)
	}
	return state, p.Path
}

// writeReport renders the run of a finding, and returns the name of its page; "" if it has none.
func (m *merger) writeReport(f *shard.Finding) string {
	if f.Artifacts == "" {
		return ""
	}
	name := fmt.Sprintf("failure-%d.html", len(m.Rows)+1)
	if err := renderForeign(f.Artifacts, filepath.Join(m.out, name)); err != nil {
		m.Notes = append(m.Notes, fmt.Sprintf("a failure has no report: %v", err))
		return ""
	}
	return name
}

// renderForeign renders a run from another machine. Symbolic links in the run must not be followed to this
// machine's files.
func renderForeign(dir, page string) error {
	file := filepath.Join(dir, events.FileName)
	for path, want := range map[string]fs.FileMode{dir: fs.ModeDir, file: 0} {
		if info, err := os.Lstat(path); err != nil || info.Mode().Type() != want {
			return fmt.Errorf("%s is missing, or is a special file", path)
		}
	}
	run, err := readRun(&kept.Run{Events: file})
	if err != nil {
		return err
	}
	os.Remove(page) // -o may name a shard's directory, and writePage follows links
	return writePage(page, run, dir)
}
