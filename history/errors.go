package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/text/plural"
)

// lastErrors lists the last error of each client, the most recent first and equal ones once, and
// how many operations are outstanding. Each line begins with a newline.
func (h *History[In, Out]) lastErrors() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var b strings.Builder
	seen, waiting := make(map[string]bool), 0
	for _, c := range slices.SortedFunc(slices.Values(h.clients), func(a, b *worker[In, Out]) int { return cmp.Compare(b.failedAt, a.failedAt) }) {
		if c.waiting.Load() {
			waiting++
		}
		if c.failed == nil {
			continue
		}
		if text := c.failed.Error(); !seen[text] && len(seen) < shownMost {
			seen[text] = true
			fmt.Fprintf(&b, "\n  last error of client %d, %v ago: %s", c.id, (time.Since(h.began) - c.failedAt).Round(time.Millisecond), text)
		}
	}
	if waiting > 0 {
		fmt.Fprintf(&b, "\n  awaiting a response: %d of %s", waiting, plural.Of(len(h.clients), "client"))
	}
	return b.String()
}

// panics keeps the first panic of a function on a node until the test can be failed with it.
type panics struct {
	mu    sync.Mutex
	first error
}

func (p *panics) add(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.first == nil {
		p.first = err
	}
}

func (p *panics) report(t testing.TB) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.first; err != nil {
		p.first = nil
		failf(t, finding.Classify(finding.Violation, err), "history: a node panicked: %v", err)
	}
}
