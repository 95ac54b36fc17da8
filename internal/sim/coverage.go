package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/sim/job"
)

// This file adds the coverage of trials to that of the test binary. The names of the files are those of package internal/coverage.

// maxCovered is how many trials of a test count. Each leaves a file of counters.
const maxCovered = 1000

// counterFiles numbers the files of this process.
var counterFiles atomic.Int64

// saveCoverage writes the coverage of a trial to where go test reads it and, if the binary has programs, to where distkit test does.
func (s *Simulator) saveCoverage(b *binary, c *job.Coverage) error {
	if c == nil || s.test.CoverDir == "" || s.counts().covered.Add(1) > maxCovered {
		return nil
	}
	own, err := s.pkg.coverHash()
	if err != nil {
		return err
	}
	tag := fmt.Sprintf("%s%.8x", own, sha256.Sum256(c.Meta))
	dirs := []string{s.test.CoverDir}
	if len(b.programs) > 0 {
		dirs = slices.Compact(append(dirs, s.test.ProgramCoverDir))
	}
	for _, dir := range dirs {
		counters := fmt.Sprintf("covcounters.%s.%d.%d", tag, os.Getpid(), counterFiles.Add(1))
		if err := errors.Join(
			os.WriteFile(filepath.Join(dir, "covmeta."+tag), c.Meta, 0o600),
			os.WriteFile(filepath.Join(dir, counters), c.Counters, 0o600),
		); err != nil {
			return fmt.Errorf("save the coverage of a simulated trial: %w", err)
		}
	}
	return nil
}

// ownCoverHash returns the hash of this binary's coverage metadata. go test ignores files whose names lack it. A test binary
// reveals it only at its exit, so another copy is asked to exit.
var ownCoverHash = sync.OnceValues(func() (string, error) {
	root, err := scope.TempRoot()
	if err != nil {
		return "", err
	}
	dir, err := os.MkdirTemp(root, "cover-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	output, err := RunSelf(context.Background(), []string{"-test.run=^$"}, "GOCOVERDIR="+dir, envExit+"=1")
	if err != nil {
		return "", fmt.Errorf("ask the test binary for its coverage metadata: %w\n%s", err, output)
	}
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if hash, ok := strings.CutPrefix(e.Name(), "covmeta."); ok {
			return hash, nil
		}
	}
	return strings.Repeat("0", 32), err // the binary itself has no covered code
})

const envExit = "DISTKIT_EXIT_FOR_COVERAGE"

// ExitIfAsked has to be called before the tests and their setup. It ends a copy of the test binary that was started only for the
// metadata of its coverage.
func ExitIfAsked() {
	if os.Getenv(envExit) != "" {
		os.Exit(0)
	}
}
