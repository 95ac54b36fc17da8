package exchange

import (
	"slices"

	"github.com/distkit/dist/internal/failure/finding"
)

// callErrors collects the errors that a check has accepted. One that only an interleaving causes, such as a deadlock, may be one
// that the check was meant to reject.
type callErrors struct {
	seen       map[string]*callError // by gist; nil for those of a serial order
	unexpected []*callError
}

// A callError is one that no serial order has.
type callError struct {
	text   string
	orders int
}

// expect notes the errors of a serial run.
func (c *callErrors) expect(r *run) {
	for _, call := range r.calls {
		if call.err != nil {
			c.put(finding.Gist(call.outcome()), nil)
		}
	}
}

// add notes the errors of the runs of one order. Timeouts have a count of their own.
func (c *callErrors) add(runs []*run) {
	var found []*callError
	for _, r := range runs {
		for _, call := range r.calls {
			if call.err == nil || call.timedOut || r.failure != nil {
				continue
			}
			gist := finding.Gist(call.outcome())
			e, ok := c.seen[gist]
			if !ok {
				e = &callError{text: call.outcome()}
				c.put(gist, e)
				c.unexpected = append(c.unexpected, e)
			}
			if e != nil && !slices.Contains(found, e) {
				e.orders++
				found = append(found, e)
			}
		}
	}
}

func (c *callErrors) put(gist string, e *callError) {
	if c.seen == nil {
		c.seen = make(map[string]*callError)
	}
	c.seen[gist] = e
}
