package report

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// wantBands checks the bands of a recording: their style, nodes, hits, and what has ended them.
func wantBands(t *testing.T, recording string, want ...string) {
	t.Helper()
	run, err := Read(strings.NewReader(recording))
	if err != nil || run.Malformed > 0 {
		t.Fatalf("%v, %+v", err, run)
	}
	d := columns(run, Analyze(run), "")
	var got []string
	for i := range run.Events {
		f := d.Faults[i]
		if f == nil || f.Band == nil {
			continue
		}
		line := fmt.Sprint(f.Band.Kind, " ", f.Band.Lanes)
		for _, e := range run.Events {
			if e.End() == f.Band.To {
				line += " until " + cmp.Or(e.What, string(e.Kind))
			}
		}
		got = append(got, line+suffix(f.Hits))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the bands are\n%q, want\n%q", got, want)
	}
}

// Bands follow from the fields of events, whatever their texts say.
func TestBands(t *testing.T) {
	wantBands(t, `{"schema":"dist.events/1"}
{"t":1,"kind":"lease","dur":99,"nodes":["a","b","c"]}
{"t":2,"kind":"fault","id":1,"what":"disk-fail","node":"c","op":{"id":1,"kind":"disk-fail","nodes":["c"]}}
{"t":3,"kind":"fault","id":2,"what":"disk-slow","node":"c","op":{"id":2,"kind":"disk-slow","nodes":["c"]}}
{"t":4,"kind":"fault","id":3,"what":"delay","text":"x: none","op":{"id":3,"kind":"delay","nodes":["a"],"peers":["b","c"],"args":{"delay":5}}}
{"t":5,"kind":"fault","id":4,"what":"disk-heal","node":"c","op":{"id":4,"kind":"disk-heal","nodes":["c"],"undoes":1}}
{"t":6,"kind":"fault.done","id":1,"what":"disk-fail","node":"c","hits":0}
{"t":7,"kind":"fault.done","id":3,"what":"delay","hits":-1}
{"t":8,"kind":"fault","id":5,"what":"pause","node":"a","outcome":"error","op":{"id":5,"kind":"pause","nodes":["a"]}}
{"t":9,"kind":"fault","id":6,"what":"of a later release","hits":1,"op":{"id":6,"kind":"of a later release"}}
`, "disk [3] until disk-fail: file operations failed: 0", "disk [3]", "slow [1 2 3] until delay: hits not counted")
}

func TestBandsOfRoles(t *testing.T) {
	wantBands(t, `{"schema":"dist.events/1"}
{"t":1,"kind":"lease","dur":99,"nodes":["a","b"]}
{"t":2,"kind":"role","what":"leader","node":"a"}
{"t":3,"kind":"role","what":"leader","node":"b"}
{"t":4,"kind":"exit","node":"a"}
{"t":5,"kind":"exit","node":"b"}
{"t":6,"kind":"role","what":"leader","node":"a"}
`, "role [1] until leader", "role [2] until exit", "role [1]")
}

// A trigger has a band while it is armed, and a mark where it fires.
func TestBandsOfTriggers(t *testing.T) {
	const recording = `{"schema":"dist.events/1"}
{"t":1,"kind":"lease","dur":99,"nodes":["a"]}
{"t":2,"kind":"fault","id":1,"what":"disk-reorder","node":"a","op":{"id":1,"kind":"disk-reorder","nodes":["a"]}}
{"t":3,"kind":"fault","id":2,"what":"kill-at","node":"a","op":{"id":2,"kind":"kill-at","nodes":["a"],"args":{"at":1}}}
{"t":4,"kind":"fault.done","id":2,"what":"kill-at","node":"a","text":"a killed before \"sync x\"","hits":1}
`
	wantBands(t, recording, "disk [1]", "disk [1] until kill-at: crashes: 1")
	run, _ := Read(strings.NewReader(recording))
	if f := faultsOf(run.Events, nil)[len(run.Events)-1]; f.Repair || f.Text != `a killed before "sync x"` {
		t.Errorf("the crash is shown as %+v", f)
	}
}

// The client has no lane of its own: it is the test process.
func TestBandsOfClient(t *testing.T) {
	const recording = `{"schema":"dist.events/1"}
{"t":1,"kind":"lease","cluster":"c","dur":99,"nodes":["client-1"]}
{"t":2,"kind":"fault","cluster":"c","id":1,"what":"delay","node":"client","peer":"client-1","op":{"id":1,"kind":"delay","nodes":["client"],"peers":["client-1"],"args":{"delay":5}}}
{"t":3,"kind":"fault","cluster":"c","id":2,"what":"sever","node":"client-1","peer":"client","cuts":[["client-1","client"]],"op":{"id":2,"kind":"sever","nodes":["client-1"],"peers":["client"]}}
`
	wantBands(t, recording, "slow [0 1]")
	run, _ := Read(strings.NewReader(recording))
	if d := columns(run, Analyze(run), ""); len(d.Lanes) != 2 || fmt.Sprint(*d.More[2].Cuts) != "[[[1] [0]]]" {
		t.Errorf("the lanes are %v, and the cuts %v", d.Lanes, *d.More[2].Cuts)
	}
}

func TestBandsOfReleasedRecording(t *testing.T) {
	recording, err := os.ReadFile("../../testdata/released/f3e7fd5/events.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	wantBands(t, string(recording), "slow [1 2] until delay", "disk [3] until disk-heal", "slow [2 1] until heal", "pause [2] until power-off", "disk [3]")
}

// A clock keeps its offset through a restart.
func TestBandsOfClock(t *testing.T) {
	wantBands(t, `{"schema":"dist.events/1"}
{"t":1,"kind":"lease","dur":99,"nodes":["a"]}
{"t":2,"kind":"fault","id":1,"what":"clock-step","node":"a","op":{"id":1,"kind":"clock-step","nodes":["a"],"args":{"step":5}}}
{"t":3,"kind":"exit","node":"a"}
{"t":4,"kind":"fault.done","id":1,"what":"clock-step","node":"a","hits":2}
`, "clock [1] until clock-step: processes on the changed clock: 2")
}
