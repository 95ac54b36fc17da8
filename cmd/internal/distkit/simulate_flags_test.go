package distkit

import (
	"testing"
	"time"
)

func TestSimulatedDateLastsForAMonth(t *testing.T) {
	for now, want := range map[string]struct {
		usual  string
		others int
	}{
		"2027-01-01T00:00:00Z":      {"2027-02-01T12:00:00Z", 30},
		"2027-01-31T23:59:59Z":      {"2027-02-01T12:00:00Z", 0},
		"2027-12-30T09:00:00Z":      {"2028-01-01T12:00:00Z", 1},
		"2027-02-01T08:00:00+09:00": {"2027-02-01T12:00:00Z", 0},
	} {
		at, _ := time.Parse(time.RFC3339, now)
		usual, others := simulatedDates(at)
		if usual.Format(time.RFC3339) != want.usual || len(others) != want.others || len(others) > 0 && !others[0].After(at) {
			t.Errorf("at %s: got %v and %v, want %+v", now, usual, others, want)
		}
	}
}

func TestAddressOfDebug(t *testing.T) {
	for text, want := range map[string]string{"true": "", ":2345": "127.0.0.1:2345", "[::1]:9": "[::1]:9", "2345": "error", "host:port": "error"} {
		var r simulateRun
		err := r.setDebug(text)
		if (err != nil) != (want == "error") || err == nil && (!r.Debug || r.DebugAddr != want) {
			t.Errorf("%s: got %q and %v, want %q", text, r.DebugAddr, err, want)
		}
	}
}
