package output

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/corpus"
)

// The share that was saved with a plan must not make an exact replay look like a matter of chance.
func TestStatisticsOfSavedPlan(t *testing.T) {
	const byChance = "repeats 6 of 9 times, as measured when it was saved"
	for _, test := range []struct{ name, saved, replayed, want string }{
		{"exact", "ab", "ab", "repeats exactly until the code changes, and fails under 6 of 9 schedules, as measured when it was saved"},
		{"another schedule", "ab", "cd", byChance},
		{"real processes", "", "", byChance},
	} {
		f := &campaign.Failure{Saved: new(corpus.Entry), Repeats: campaign.Repeats{Share: "6 of 9", Stored: true}}
		f.Saved.Fingerprint, f.Trial.Simulation.Fingerprint = test.saved, test.replayed
		if got := statistics(f); !slices.Equal(got, []string{test.want}) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}
