package call

import (
	"errors"
	"strings"

	"github.com/distkit/dist/internal/failure/finding"
)

// Meaning returns the finding for the error of a call that fails the test. Each node may have failed in its own way.
func Meaning(err error) finding.Finding {
	all, ok := errors.AsType[*callErrors](err)
	if !ok {
		return meaningOnNode(err)
	}
	f := meaningOnNode(all.errs[0])
	for _, other := range all.errs[1:] {
		if !isBarrier(other) { // a broken barrier is only a consequence of the first error
			f.Also = append(f.Also, meaningOnNode(other))
		}
	}
	return f
}

func meaningOnNode(err error) finding.Finding {
	f, text := finding.Classify(finding.Assertion, err), err.Error()
	f.Quote, _, _ = strings.Cut(text, "\n")
	if f.Signature != "" {
		return f
	}
	// The text names the function, but a gist drops a name that has a digit.
	f.Identity = finding.Identify("a call failed", finding.Gist(text), nil)
	f.Code, f.Released = finding.CallingCode(), finding.ReleasedGist(text)
	if finding.SaysUnanswered(text) {
		f.Unanswered = finding.Since(finding.Now())
	}
	return f
}
