package distkit

import (
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/report"
)

func TestClues(t *testing.T) {
	const s = time.Second
	test := report.Test{Zero: s, Failures: []report.Failure{{At: 9 * s}}}
	test.Story.Steps = []report.Step{{At: 6 * s, Kind: "log", Nodes: "b", Text: "installed"}, {At: 7 * s, Kind: "anomaly"}}
	got := cluesOf(&test, []traffic.Message{
		{At: 2 * s, Dur: 4 * s, From: "a", To: "b", Label: "PUT", Fate: traffic.Late},
		{At: 4 * s, From: "a", To: "b", Label: "PUT"},
		{At: 8 * s, From: "a", To: "b", Label: "GET", Fate: traffic.Lost},
	})
	if want := []string{"5.0000 s  PUT from a to b arrives 4s late", "5.0000 s  b: installed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
