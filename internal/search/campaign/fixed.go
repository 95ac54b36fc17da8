package campaign

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/judge"
)

// This file keeps the plans of fixed bugs from slowing down every go test.
//
// All tries of a plan are the evidence that its bug is fixed, so until they have passed once, none is left out. After that the plan
// only guards against a regression, and many runs of the test share that work.

// quickReplay is how long the tries of a fixed plan go on.
const quickReplay = 5 * time.Second

// replayTime returns search.Goal.Enough for a plan.
func (c *Campaign) replayTime(p *corpus.Entry) time.Duration {
	if c.test.Thorough || p.Known != "" || c.test.FixedDir == "" {
		return 0
	}
	if _, err := os.Stat(c.fixedFile(p)); err != nil {
		return 0
	}
	return quickReplay
}

// noteFixed remembers whether a slow replay has passed. After an error, later replays only take longer.
func (c *Campaign) noteFixed(r Result, took time.Duration) {
	switch {
	case c.test.FixedDir == "":
	case r.Verdict == judge.Failed:
		os.Remove(c.fixedFile(r.Plan))
	case r.Verdict == judge.Passed && r.Plan.Known == "" && took > quickReplay:
		os.MkdirAll(c.test.FixedDir, 0o700)
		os.WriteFile(c.fixedFile(r.Plan), nil, 0o600)
	}
}

// fixedFile returns the name of the empty file that stands for a plan, with these contents and in this checkout.
func (c *Campaign) fixedFile(p *corpus.Entry) string {
	sum := sha256.Sum256(fmt.Appendln(nil, c.test.Corpus.Base, p.Path, p.Sum(), c.backend.IsSimulated()))
	return filepath.Join(c.test.FixedDir, fmt.Sprintf("%x", sum[:12]))
}
