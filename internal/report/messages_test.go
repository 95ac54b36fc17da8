package report

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/report/sample"
)

func lateInstall(t *testing.T) (run *Run, dir string) {
	dir = t.TempDir()
	f, err := os.Create(filepath.Join(dir, events.FileName))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := sample.LateInstall(f, 2000); err != nil {
		t.Fatal(err)
	}
	return runIn(t, dir), dir
}

func TestStoryHasRareLinesOfWitness(t *testing.T) {
	run, _ := lateInstall(t)
	if steps := Analyze(run).Tests[0].Story.Steps; len(steps) != 2 || !strings.Contains(steps[0].Text, "replacing 4") {
		t.Errorf("got %v, want the rare line and the anomaly", steps)
	}
}

func TestLastRareLineIsKept(t *testing.T) {
	var all []Event
	var own []int
	for i, text := range strings.Fields("install a b c d e f g install") {
		all = append(all, Event{Kind: events.Log, At: time.Duration(i), Text: text})
		own = append(own, i)
	}
	if got, want := rareLines(all, own, 0, 8), []int{8, 7, 6, 5, 4, 3}; !slices.Equal(got, want) {
		t.Errorf("got lines %v, want %v", got, want)
	}
}

func TestDiagramShowsWhatStandsOut(t *testing.T) {
	run, dir := lateInstall(t)
	write := witnessOp{call: time.Second, Label: "1.", Who: "client 2", Text: "write(0, 1)"}
	histories := []pageHistory{{Witnesses: []witness{{evidence: []witnessOp{write}}}}}
	rows := diagramsOf(run, Analyze(run), histories, traffic.Load(dir))[0].Rows
	var got []string
	for _, row := range rows {
		if !slices.Contains([]string{"", "fold", "log"}, row.Class) {
			got = append(got, strings.Repeat("| ", len(row.Waits))+row.When+" "+row.Class+": "+row.Text)
		}
	}
	want := []string{
		"1.0000 s mark: witness 1. client 2: write(0, 1)",
		"| 2.0000 s delayed halfway: POST /install is sent, and delayed",
		"| 4.0000 s call: POST /install",
		"| 6.0000 s delayed: POST /install arrives 4s late, after the one sent at 4.0000 s",
		"6.0000 s rare: node-16: shard 3: replacing 4 <b>keys</b>",
		"7.0000 s broken: POST /<img src=x> from node-15 to node-16 is lost",
		"9.0000 s mark: anomaly: lost write",
	}
	if !slices.Equal(got, want) || len(rows) > 50 {
		t.Errorf("of %d rows, got\n%q, want\n%q", len(rows), got, want)
	}
}

func TestDiagramFollowsTheWitness(t *testing.T) {
	const s = time.Second
	run, _ := lateInstall(t)
	histories := []pageHistory{{Witnesses: []witness{{evidence: []witnessOp{{client: 2, call: 2 * s, Label: "1.", Who: "client 2", Text: "read"}}}}}}
	read, other := traffic.Operation{Client: 2, Call: 2 * s}, traffic.Operation{Client: 3, Call: 2 * s}
	messages := []traffic.Message{
		{At: 2*s - 1, To: "a", Label: "GET /mine", Op: read},
		{At: 2 * s, To: "a", Label: "GET /other", Fate: traffic.Lost, Op: other},
		{At: 3 * s, From: "a", To: "b", Label: traffic.Dial, IsRefused: true, Op: read},
		{At: 4 * s, From: "a", Label: "reply to GET /mine", IsReply: true, Op: read},
		{At: 7 * s, From: "b", To: "a", Label: "POST /copy", Fate: traffic.Lost},
	}
	d := diagramsOf(run, Analyze(run), histories, traffic.Record{Messages: messages})[0]
	var got []string
	for _, row := range d.Rows {
		if row.Class != "log" && row.Class != "rare" {
			got = append(append(got, row.Class+": "+row.Text), row.Folded...)
		}
	}
	want := []string{
		"mark: witness 1. client 2: read",
		": 1. GET /mine",
		"fold: ⋯ 1 message of other operations",
		"2.0000 s  GET /other from the test to a is lost, for client 3",
		"broken: 1. a dial from a to b is refused",
		": 1. reply to GET /mine",
		"broken: POST /copy from b to a is lost",
		"mark: anomaly: lost write",
	}
	// Log lines are left out above, so a fold may be before any of them.
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) || !slices.Equal(got[:2], want[:2]) {
		t.Errorf("got\n%q, want\n%q", got, want)
	}
	if !strings.Contains(d.Choice, "The others belong to no known operation") {
		t.Errorf("the choice is %q", d.Choice)
	}

	histories[0].Witnesses[0].evidence[0].client = 9 // which has no messages
	d = diagramsOf(run, Analyze(run), histories, traffic.Record{Messages: messages})[0]
	if !strings.HasPrefix(d.Choice, "These messages are only nearby") || !strings.HasPrefix(d.Counts, "5 of 5") {
		t.Errorf("without messages of the witness: %s; %s", d.Counts, d.Choice)
	}
}

func TestPageWithMessages(t *testing.T) {
	run, dir := lateInstall(t)
	expect := func(want string) {
		t.Helper()
		var page strings.Builder
		if err := Write(&page, run, dir); err != nil || !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q: %v", want, err)
		}
		if strings.Contains(page.String(), "<img") || strings.Contains(page.String(), "<b>keys") {
			t.Error("a text has become markup")
		}
	}
	expect("400 messages: GET /heartbeat")
	expect("more in messages.jsonl")
	run.Simulated = true
	expect("<strong>simulated</strong>")
	if err := os.Truncate(filepath.Join(dir, traffic.FileName), 5); err != nil {
		t.Fatal(err)
	}
	expect("Messages are missing")
}
