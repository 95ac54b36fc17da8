//go:build linux && (amd64 || arm64)

package simulation

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/report"
)

// artifactsOf returns the directory of the report that an output names.
func artifactsOf(out string) string {
	return regexp.MustCompile(`report: go tool distkit report '?([^'\n]+)`).FindStringSubmatch(out)[1]
}

// diagramOf returns the diagram in the report that an output names.
func diagramOf(t *testing.T, out string) []byte {
	t.Helper()
	dir := artifactsOf(out)
	file, _ := os.ReadFile(filepath.Join(dir, "events.jsonl"))
	run, err := report.Read(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	var page bytes.Buffer
	if err := report.Write(&page, run, dir); err != nil {
		t.Fatal(err)
	}
	return regexp.MustCompile(`(?s)id="messages-0".*?</section>`).Find(page.Bytes())
}

func TestDiagramOfOrdinaryTest(t *testing.T) {
	out := newProject(t, searches).run("TestOvertakenParcel", "DIST_SEED=1 DIST_EXPLORE_SHRINK=0", 1, `report: `)
	wantText(t, diagramOf(t, out), `POST /parcel/… arrives 15\S*s late, after the one sent at 10\.`, `node-2: a parcel has come`,
		`(?s)too many parcels.*POST /parcel/… arrives`, `!to node-2 is lost`, `!secret`) // the last is in flight until the cleanup heals its link
}

func TestMessagesKnowTheirOperations(t *testing.T) {
	out := newProject(t, searches).run("TestRelayedParcels", "DIST_SEED=1 DIST_EXPLORE_SHRINK=0", 1, `too many parcels`, `!not repeat|second run`)
	const none = -1
	clients := map[string]int{
		"POST /a": 0, "POST /b": 1, "POST /c": 2, // they share a connection of the proxy
		"POST /afterwards": 0, traffic.Dial: 0, // of the first operation
		"POST /tick": none, "POST /greeted": none, // of loops that it has started
	}
	seen := make(map[string]bool)
	for _, m := range traffic.Load(artifactsOf(out)).Messages {
		request := point.RequestOf(m.Label)
		want, isChecked := clients[request]
		if !isChecked || m.From == "" && request == traffic.Dial { // dist's probes
			continue
		}
		seen[request] = true
		got := none
		if m.HasOperation() {
			got = m.Op.Client
		}
		if got != want || m.IsRefused != (request == traffic.Dial) {
			t.Errorf("%v: it is for client %d, want %d", &m, got, want)
		}
	}
	if len(seen) != len(clients) {
		t.Errorf("the record has only %v", seen)
	}
}

func TestDiagramOfTrial(t *testing.T) {
	p := newProject(t, searches)
	const plan = `{"version":4,"seed":1,"steps":[{"kind":"action","action":"send","nodes":["node-1"]}]}`
	dir := filepath.Join(p.dir, "testdata/dist/TestParcelsDuringFaults")
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "send.json"), []byte(plan), 0o600)); err != nil {
		t.Fatal(err)
	}
	for mode, note := range map[string]string{"off": `On real processes`, "on": `!On real processes`} {
		out := p.run("TestParcelsDuringFaults/send", "DIST_EXPLORE_SHRINK=0 DIST_SIMULATE="+mode, 1, `report: `)
		wantText(t, diagramOf(t, out), `POST /parcel/… from node-1 to node-2 arrives`, `class="reply"`, `!secret`, note)
	}
}
