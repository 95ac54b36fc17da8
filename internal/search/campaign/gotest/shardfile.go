//go:build !distsim

package gotest

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// A shardFile keeps the result of a campaign on disk, for distkit merge. The file is never more than a few
// seconds old, so nothing has to be written when the process is killed.
type shardFile struct {
	run    *run // nil if there is no file
	store  artifacts.Store
	result shard.Result

	cutShort bool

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

// open writes the initial result. It does nothing if the campaign runs only one trial, or if artifacts are never kept.
func (s *shardFile) open(r *run) {
	if r.settings.For == 0 || r.settings.artifacts.Keep == "never" {
		return
	}
	if base, err := artifacts.Base(r.settings.artifacts.Dir); err != nil {
		s.store.Nowhere(err)
	} else {
		s.store.Of(base, "search-"+r.t.Name())
	}
	s.run, s.began = r, time.Now()
	s.result = shard.Result{
		ID: rand.Text(), Package: packagePath(), Test: r.t.Name(), Code: fingerprint(),
	}
	if r.id.Path != r.id.Name {
		s.result.Suite = r.id.Top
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
	if s.run == nil {
		return
	}
	s.written, s.result.Elapsed = time.Now(), time.Since(s.began)
	s.run.campaign.Record(&s.result)
	dir, err := s.store.Dir()
	if err == nil {
		err = s.result.Write(dir)
	}
	if err != nil {
		s.warn.Do(func() { s.run.live(s.run.t, "cannot write the result for distkit merge: "+err.Error()) })
	}
}
