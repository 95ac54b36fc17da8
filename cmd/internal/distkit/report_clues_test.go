package distkit

import (
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/report"
)

func TestClues(t *testing.T) {
	const s = time.Second
	test := report.Test{Zero: s, Failures: []report.Failure{{At: 9 * s}}}
	test.Story.Steps = []report.Step{{At: 6 * s, Kind: "log", Nodes: "b", Text: "installed"}, {At: 7 * s, Kind: "anomaly"}}
	got := cluesOf(&test, nil, []traffic.Message{
		{At: 2 * s, Dur: 4 * s, From: "a", To: "b", Label: "PUT", Fate: traffic.Late},
		{At: 4 * s, From: "a", To: "b", Label: "PUT"},
		{At: 8 * s, From: "a", To: "b", Label: "GET", Fate: traffic.Lost},
	})
	if want := []string{"5.0000 s  PUT from a to b arrives 4s late (only nearby in time)", "5.0000 s  b: installed"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCluesFollowTheWitness(t *testing.T) {
	const s = time.Second
	test := report.Test{Failures: []report.Failure{{At: 9 * s}}}
	write, read, other := traffic.Operation{Client: 1, Call: s}, traffic.Operation{Client: 2, Call: s}, traffic.Operation{Client: 3, Call: s}
	got := cluesOf(&test, traffic.Witness{write: "1", read: "2"}, []traffic.Message{
		{At: 2 * s, From: "a", To: "b", Label: traffic.Dial, IsRefused: true, Op: read},
		{At: 3 * s, From: "a", To: "c", Label: traffic.Dial, Fate: traffic.Lost},
		{At: 4 * s, From: "a", To: "b", Label: "GET", Fate: traffic.Lost, Op: other},
		{At: 5 * s, From: "a", To: "b", Label: "POST", Fate: traffic.Lost},
	})
	want := []string{
		"2.0000 s  a dial from a to b is refused, in operation 2 of the anomaly",
		"5.0000 s  POST from a to b is lost (only nearby in time)",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
