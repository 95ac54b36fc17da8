package explore

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// A shardFile keeps the result of an exploration on disk, for distkit merge. The file is never more than a few
// seconds old, so nothing has to be written when the process is killed.
type shardFile struct {
	e      *exploration // nil if there is no file
	store  artifacts.Store
	result shard.Result

	tally       *search.Tally // nil before the search
	discoveries []*discovery
	cutShort    bool

	began, written time.Time
	warn           sync.Once
}

// packagePath returns the import path of the package under test, or "" if the binary has no build information.
func packagePath() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return strings.TrimSuffix(info.Path, ".test")
	}
	return ""
}

var fingerprint = sync.OnceValue(func() string {
	if prebuilt.InUse() {
		return prebuilt.Code()
	}
	if dir := source.PackageDir(packagePath()); dir != "" {
		return shard.Fingerprint(goflags.Root(dir))
	}
	return ""
})

// open writes the initial result. It does nothing if the exploration runs only one trial, or if artifacts are never kept.
func (s *shardFile) open(e *exploration) {
	if e.settings.search == 0 || e.settings.artifacts.Keep == "never" {
		return
	}
	if base, err := artifacts.Base(e.settings.artifacts.Dir); err != nil {
		s.store.Nowhere(err)
	} else {
		s.store.Of(base, "search-"+e.test.Name())
	}
	s.e, s.began = e, time.Now()
	s.result = shard.Result{
		ID: rand.Text(), Package: packagePath(), Test: e.test.Name(), Code: fingerprint(),
		Verdict: judge.Unknown.String(), Reason: "its search has not begun",
	}
	if e.id.Path != e.id.Name {
		s.result.Suite = e.id.Top
	}
	s.write()
	s.catchCrash()
}

// catchCrash sends this process's crash output to a file, so that distkit merge can distinguish a panic from an
// eviction. It ignores errors, which write has already reported.
func (s *shardFile) catchCrash() {
	dir, err := s.store.Dir()
	if err != nil {
		return
	}
	if f, err := os.Create(filepath.Join(dir, shard.ProblemName)); err == nil {
		debug.SetCrashOutput(f, debug.CrashOptions{})
		f.Close()
	}
}

func (s *shardFile) begin(seed uint64, t *search.Tally) { s.result.Seed, s.tally = seed, t }

// add adds a failure to the result. Each write stores the failure's best plan so far.
func (s *shardFile) add(f *discovery) {
	if len(s.discoveries) < shard.MaxFailures {
		s.discoveries = append(s.discoveries, f)
	}
	s.write()
}

// replayed records the verdict on a saved plan, at the end of its subtest.
func (s *shardFile) replayed(t testing.TB, p *corpus.Entry) {
	if s.e == nil {
		return
	}
	verdict, r := judge.Unusable, s.e.replays[p.Path]
	if r != nil {
		verdict, _ = r.Verdict()
	}
	switch {
	case !t.Skipped():
	case verdict == judge.Failed: // see skipKnown
		verdict = judge.Known
	case verdict == judge.Unusable:
		verdict = judge.Skipped
	}
	cutShort := r != nil && r.Untried > 0
	s.result.Replays = append(s.result.Replays, shard.Replay{
		Name: filepath.Base(p.Path), Known: p.Known, Verdict: verdict.String(), Unsure: p.IsRare() || cutShort,
	})
	s.write()
}

func (s *shardFile) finish() {
	s.result.Finished = !s.cutShort
	s.write()
	s.store.Nowhere(nil)
}

// writeSoon is like write, but writes at most once a second, because a trial may take only microseconds.
func (s *shardFile) writeSoon() {
	if time.Since(s.written) > time.Second {
		s.write()
	}
}

func (s *shardFile) write() {
	if s.e == nil {
		return
	}
	s.update()
	dir, err := s.store.Dir()
	if err == nil {
		err = s.result.Write(dir)
	}
	if err != nil {
		s.warn.Do(func() { s.e.live(s.e.test)("cannot write the result for distkit merge: %v", err) })
	}
}

func (s *shardFile) update() {
	r := &s.result
	s.written, r.Elapsed = time.Now(), time.Since(s.began)
	if s.tally != nil {
		verdict, reason := s.tally.Verdict()
		if verdict == judge.Unusable {
			reason += ": " + s.tally.End.Failure.Line()
		}
		r.Totals = s.tally.Totals
		r.Verdict = verdict.String()
		r.Reason = reason
		r.Hung = s.tally.MayHang()
	}
	r.Totals.Owed = r.Totals.Owed.With(s.e.owed.Optional()...)
	for _, m := range s.e.marks {
		_, struck := s.e.struck.Load(m)
		i := slices.IndexFunc(r.Replays, func(replay shard.Replay) bool { return replay.Name == filepath.Base(m.Path) })
		if struck && i >= 0 && r.Replays[i].Is(judge.Passed) {
			r.Replays[i].Verdict = judge.Known.String()
		}
	}
	r.Failures = nil
	for _, f := range s.discoveries {
		if f.suspect { // distkit merge would save its plan
			r.Verdict = judge.Unusable.String()
			r.Reason = "a failure may be a limit of the simulation: " + f.failure.Failure.Line()
			continue
		}
		failure := shard.Failure{Plan: f.file().Format()}
		if dir := f.failure.Artifacts; dir != "" {
			failure.Artifacts = filepath.Base(dir)
		}
		r.Failures = append(r.Failures, failure)
	}
}
