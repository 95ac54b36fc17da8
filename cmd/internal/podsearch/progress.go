package podsearch

import (
	"log"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
)

const progressEvery = 30 * time.Second

// progress logs each failure as it arrives, and periodically the trial counts of all pods. It is safe for concurrent use.
type progress struct {
	log    *log.Logger
	quoted sync.Once

	withheld func(failure string) string // see placement.Withheld
	noted    sync.Once

	mu            sync.Mutex
	shards        map[string]*shard.Result // the latest, by ID
	began, logged time.Time
}

func newProgress(l *log.Logger, withheld func(failure string) string) *progress {
	return &progress{log: l, withheld: withheld, shards: make(map[string]*shard.Result), began: time.Now(), logged: time.Now()}
}

func (p *progress) observe(pod string, r *shard.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, f := range r.Failures {
		if before := p.shards[r.ID]; before == nil || i >= len(before.Failures) {
			p.log.Printf("%s has found a failure: %s", pod, oneLine(r.Test+": "+f.Text()))
			p.noteWithheld(f.Text())
		}
	}
	p.shards[r.ID] = r
	if time.Since(p.logged) < progressEvery {
		return
	}
	sum := search.NewTotals()
	for _, r := range p.shards {
		sum.Add(r.Totals)
	}
	p.log.Printf("elapsed: %v, %s", time.Since(p.began).Round(time.Second), sum.Counts())
	p.logged = time.Now()
}

// quoteOnce logs the last lines of an output file, but only on its first call. A mistake is usually the same in
// every pod.
func (p *progress) quoteOnce(output string) {
	p.quoted.Do(func() {
		text := strings.Join(engine.Tail(output, 20), "\n    ")
		p.log.Printf("%s ends with:\n    %s", output, inert.Text(text))
		p.noteWithheld(text)
	})
}

// noteWithheld logs which variables the pods lack, after the first failure.
func (p *progress) noteWithheld(failure string) {
	p.noted.Do(func() {
		if note := p.withheld(failure); note != "" {
			p.log.Print(inert.Line(note))
		}
	})
}

func (p *progress) results() []*shard.Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Values(p.shards), func(a, b *shard.Result) int { return strings.Compare(a.ID, b.ID) })
}

// oneLine makes another machine's text safe to print.
func oneLine(text string) string { return inert.Text(excerpt.FirstLine(text)) }
