package events

import (
	"strings"
	"testing"
)

const headerLine = `{"schema":"dist.events/1"}` + "\n"

func TestReadStopsAtItsLimits(t *testing.T) {
	for _, line := range []string{
		strings.Repeat("x", 100), // of a line without end
		`{"kind":"log"}` + "\n",
		`{"kind":"fault","pairs":[` + strings.Repeat("[],", 1000) + "[]]}\n",
	} {
		in := strings.NewReader(headerLine + strings.Repeat(line, 1<<20/len(line)))
		most := int64(32 << 10)
		if line[0] == '{' { // small in the file, and large in memory
			most = 2 << 20
		}
		if _, err := readWithin(in, most, 64<<10); err == nil || !strings.Contains(err.Error(), "too large") || in.Size()-int64(in.Len()) > 64<<10 {
			t.Errorf("%.20s: %v, with %d of %d bytes unread", line, err, in.Len(), in.Size())
		}
	}
}

func TestReadLongLine(t *testing.T) {
	rec, err := Read(strings.NewReader(headerLine + `{"kind":"log","text":"` + strings.Repeat("x", maxReadLine) + "\"}\n" +
		strings.Repeat("\x00", 2*maxReadLine) + `{"kind":"exit"}`))
	if err != nil || rec.Bad != 1 || len(rec.Events) != 1 || rec.Events[0].Kind != Exit {
		t.Errorf("%+.50v, %v; want one bad line and an exit", rec, err)
	}
}
