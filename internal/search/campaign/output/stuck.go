package output

import (
	"fmt"

	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/hang"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/result"
)

// This file words the goroutines that a search has found stuck for good.

// maxStuck is how many findings of one test are shown.
const maxStuck = 10

// Stuck returns one line for a finding, safe to print:
//
//	probably deadlocked on node-1: kv.(*cache).evict waits for a lock at cache.go:27 (started at cache.go:17)
func Stuck(s facts.Stuck) string { return inert.Line(hang.Stuck(s)) }

// NewStuck returns a line for each finding of a test that no earlier call has returned. Each ends with its replay command.
func (p *Printer) NewStuck(test string, r campaign.Result) (lines []string) {
	for ; p.stuckShown < len(r.Stuck); p.stuckShown++ {
		s := r.Stuck[p.stuckShown]
		if p.stuckShown < maxStuck {
			lines = append(lines, inert.Line(fmt.Sprintf("dist: %s: %s; %s: %s", test, Stuck(s.Stuck), result.Replay, p.SeedCommand(s.Seed))))
		} else if p.stuckShown == maxStuck {
			lines = append(lines, inert.Line(fmt.Sprintf("dist: %s: more goroutines are stuck, at other places", test)))
		}
	}
	return lines
}
