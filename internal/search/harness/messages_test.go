package harness

import (
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/message"
)

func TestRecordOfPassages(t *testing.T) {
	began := time.Now()
	link := fault.Target{From: 0, To: 1}
	got := recordOf([]message.Passage{
		{Link: fault.Target{From: fault.Client, To: 0}, Sent: began.Add(1)},
		{Link: link, Sent: began.Add(2), Held: 5},
		{Link: link, Sent: began.Add(3), Held: 5, IsLost: true},
		{Link: link, Sent: began.Add(9), Held: 5},
	}, []fault.Node{{Name: "a"}, {Name: "b"}}, began, began.Add(10)).Messages
	want := []traffic.Message{
		{At: 1, To: "a"},
		{At: 2, From: "a", To: "b", Fate: traffic.Late, Dur: 5},
		{At: 3, From: "a", To: "b", Fate: traffic.Lost},
		{At: 9, From: "a", To: "b", Fate: traffic.Pending},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
