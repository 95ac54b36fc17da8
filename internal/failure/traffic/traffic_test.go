package traffic

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
)

func dirWith(t *testing.T, name, text string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestSavedTimesAreThoseOfEvents(t *testing.T) {
	dir := dirWith(t, events.FileName, `{"start":"1970-01-01T00:00:03Z"}`)
	m := Message{At: 5 * time.Second, Dur: 7, From: "a", Label: "GET", Fate: Late, Op: Operation{Call: 4 * time.Second}}
	if err := Save(dir, time.Unix(0, 0), Record{Messages: []Message{m}}); err != nil {
		t.Fatal(err)
	}
	m.At, m.Op.Call = 2*time.Second, time.Second
	if r := Load(dir); !slices.Equal(r.Messages, []Message{m}) || r.Notes != nil {
		t.Errorf("got %v, want %v", r, m)
	}
}

func TestThinKeepsRareMessages(t *testing.T) {
	for labels, want := range map[string]string{"ahhhhhbh": "ahbh", "abcdef": "cdef", "hhhh": "hhhh"} {
		var all []Message
		for _, label := range labels {
			all = append(all, Message{Label: string(label)})
		}
		got := ""
		for _, m := range thin(all, 4) {
			got += m.Label
		}
		if got != want {
			t.Errorf("of %s, kept %s; want %s", labels, got, want)
		}
	}
}

func TestLoadOfDamagedFiles(t *testing.T) {
	const good = `{"schema":"dist.messages/1"}` + "\n" + `{"t":1,"label":"GET"}` + "\n"
	for _, test := range []struct {
		text, note string
		messages   int
	}{
		{"", "schema", 0},
		{strings.Replace(good, "/1", "/2", 1), "schema", 0},
		{good + `{"t":2,"lab`, "1 line is damaged", 1},
		{good + "null\n" + `{"dur":-1,"label":"GET"}`, "2 lines are damaged", 1},
		{good + strings.Repeat("x", 1<<17), "too long", 1},
	} {
		r := Load(dirWith(t, FileName, test.text))
		if len(r.Messages) != test.messages || len(r.Notes) != 1 || !strings.Contains(r.Notes[0], test.note) {
			t.Errorf("%.100q: got %v, want %d messages and the note %q", test.text, r, test.messages, test.note)
		}
	}
	if r := Load(t.TempDir()); r.Notes != nil {
		t.Errorf("without a file: %q", r.Notes)
	}
}
