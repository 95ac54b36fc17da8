package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/text/plural"
)

// lastErrors lists each client's last error, most recent first and without duplicates, and the
// number of operations in progress. Each line begins with a newline.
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
