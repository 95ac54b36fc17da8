package sim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
)

// This file turns a spec into a job. That leaves out whatever differs between the search that finds a failure and the command that
// replays it.

func (s *Simulator) newJob(spec trial.Spec) job.Job {
	switch {
	case s.test.IsSearch:
		return s.searchJob(spec)
	case IsShared(spec.Plan.Seed):
		return s.sharedJob(spec)
	}
	return s.wholeJob(spec)
}

// baseJob returns what all jobs have.
func (s *Simulator) baseJob(spec trial.Spec, seed uint64) job.Job {
	l := s.test.Launch
	return job.Job{
		Seed: seed + spec.Plan.Schedule*0x9e3779b97f4a7c15, Epoch: s.test.Date,
		Args: append([]string{path.Join(job.BinDir, path.Base(s.pkg.Path)+".test")}, l.Args...), Dir: l.Dir,
		Discard: spec.Discard, Verbose: s.test.Twice, Before: s.test.Before, KeepsOutput: s.test.KeepsOutput,
		FindStuck: s.test.Leaks || !spec.Replay || !spec.Discard || s.counts().hadCycle.Load(), // the tries that shrink another failure need not look
	}
}

// searchJob returns the job for a trial of explore.Run.
func (s *Simulator) searchJob(spec trial.Spec) job.Job {
	j := s.baseJob(spec, spec.Plan.Seed)
	j.Env = append([]string{"TMPDIR=" + job.TempDir}, s.test.Launch.guestEnv("failed")...)
	j.Test, j.NamesCode = s.test.ID.Path, !spec.NoCode
	spec.Name = "trial"
	spec.Discard = false
	spec.Brief = false
	j.Spec, _ = json.Marshal(spec) // it has only strings and numbers
	return j
}

// wholeJob returns the job for test functions that share no set-up with other trials.
func (s *Simulator) wholeJob(spec trial.Spec) job.Job {
	l, seed := s.test.Launch, WithoutStreams(spec.Plan.Seed)
	j := s.baseJob(spec, seed)
	// Otherwise all tests that share a set-up would try the same runs of it, and one seed would fail them all.
	j.Seed += uint64(crc32.ChecksumIEEE([]byte(s.test.ID.Top))) << 32
	// Many tests seed their own generator with the time.
	j.Epoch = j.Epoch.Add(time.Duration(rand.New(rand.NewPCG(j.Seed, 0)).IntN(1e6)) * time.Microsecond)
	j.Vary, j.Yields, j.Singles, j.Without = spec.Plan.Vary, spec.Plan.Yields, spec.Singles, spec.Without
	j.Omit, j.MayRestore, j.HasStreams = spec.Omit, spec.MayRestore, seed != spec.Plan.Seed || IsShared(seed)

	j.WakesLate, j.YieldsInLibrary = isSecondEdition(spec.Plan.Seed), isSecondEdition(spec.Plan.Seed) && spec.Plan.Seed%2 == 1
	j.HangsAt, j.ListsAims = spec.HangsAt, spec.ListsAims

	keep := "failed"
	if spec.Keep {
		keep = "always"
	}
	j.Env = append(l.guestEnv(keep), fmt.Sprint("DIST_SEED=", spec.Plan.Seed), "DIST_REPORT="+job.SummaryDir)
	if zone, ok := l.lookup("TZ"); ok {
		j.Env = append(j.Env, "TZ="+zone)
	}
	addTempDir := func(variable, real string) {
		dir := tempDirLike(real)
		j.Env, j.TempDirs = append(j.Env, variable+"="+dir), append(j.TempDirs, dir)
	}
	dir, _ := l.lookup("TMPDIR")
	addTempDir("TMPDIR", cmp.Or(dir, "/tmp"))
	if dir, _ := l.lookup("GOTMPDIR"); dir != "" {
		addTempDir("GOTMPDIR", dir)
	}
	return j
}

// sharedJob returns the job for test functions with a shared seed. Their set-up is calm.
func (s *Simulator) sharedJob(spec trial.Spec) job.Job {
	var calm trial.Spec
	calm.Plan.Seed, calm.Discard = WithStreams(spec.Plan.Seed%(1<<randomBits)>>numberBits)|spec.Plan.Seed&firstEdition, true
	setUp, j := s.wholeJob(calm), s.wholeJob(spec)
	setUp.IsSetUp, setUp.YieldsInLibrary = true, false
	j.SetUp, j.Epoch, j.Env = &setUp, setUp.Epoch, nil
	// Many tests seed their own generator with the time.
	j.Delay, j.UserSeed = time.Duration(1+spec.Plan.Seed%SeedsPerSetUp)*time.Microsecond, spec.Plan.Seed
	return j
}

// tempDirLike returns the directory that stands for a real temporary one. It has none of that one's files, but a name of the same
// length, since the path of a socket has to fit into 107 bytes.
func tempDirLike(real string) string {
	const shortest, longest = "/sim", 255
	return shortest + strings.Repeat("_", min(max(len(path.Clean(real)), len(shortest)), longest)-len(shortest))
}

// guestEnv returns most of the environment of the simulated test, given which artifacts to keep.
func (l Launch) guestEnv(keep string) []string {
	own := []string{"DIST_ARTIFACTS_DIR=" + job.ArtifactsDir, "DIST_ARTIFACTS_KEEP=" + keep, "DIST_CLUSTER_ENGINE=process"}
	// A test may skip itself without these. They are always there, so that a search and a replay have equally many variables.
	for _, name := range []string{"DIST_EXPLORE", "DIST_SIMULATE"} {
		value, _ := l.lookup(name)
		own = append(own, name+"="+value)
	}
	return append(own, slices.DeleteFunc(slices.Clone(l.Env), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "TZ" || isReplaced(name)
	})...)
}

// isReplaced reports whether a trial gets a variable from dist, if at all, and not from the user.
func isReplaced(variable string) bool {
	return strings.HasPrefix(variable, "DIST_EXPLORE") || strings.HasPrefix(variable, "DIST_SEED") || slices.Contains([]string{
		"TMPDIR", "GOTMPDIR", "GOCOVERDIR", "DIST_ARTIFACTS_DIR", "DIST_ARTIFACTS_KEEP", "DIST_CLUSTER_ENGINE", "DIST_SIMULATE",
		"DIST_WITH", "DIST_WITHOUT", "DIST_KNOWN", "DIST_OWNER", "DIST_REPORT", "DIST_DEBUG", "DIST_COVERDIR", simulation.EnvCommand,
	}, variable)
}
