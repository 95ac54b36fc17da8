package output

import (
	"testing"

	"github.com/distkit/dist/internal/search/trial"
)

func TestActivities(t *testing.T) {
	got := activities([]trial.Phase{trial.Injecting, trial.AwaitingService, trial.Injecting})
	if want := "; running: 1 waiting for the first acknowledged write; 2 injecting faults"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
