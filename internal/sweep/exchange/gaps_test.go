package exchange

import (
	"errors"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

func TestBlurredScriptIsAGap(t *testing.T) {
	for blurred, want := range map[bool][]string{false: nil, true: {"opaque"}} {
		s := &sweep{script: &tap.Script{Blurred: blurred}}
		var got []string
		for _, item := range s.evidenceItems(selection{}).Unmet() {
			got = append(got, item.Name())
		}
		if !slices.Equal(got, want) {
			t.Errorf("blurred: %v; got the gaps %q, want %q", blurred, got, want)
		}
	}
}

// blind is a subject whose evidence is lost.
type blind struct{ Subject }

func (blind) CheckEvidence() error { return errors.New("no logs") }

// A node that cannot log its panic looks like one that has given up on a dependency.
func TestLostEvidenceIsNotChecked(t *testing.T) {
	err := (&sweep{Scenario: Scenario{Subject: blind{}}}).lackOfEvidence()
	if kind := finding.Classify(finding.Unusable, err).Kind; kind != finding.Unknown || err.Error() != "no logs" {
		t.Errorf("got %v of kind %d", err, kind)
	}
}
