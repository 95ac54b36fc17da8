package session

import (
	"testing"

	"github.com/distkit/dist/internal/fault"
)

func TestInVain(t *testing.T) {
	type hits map[string]int64
	for _, test := range []struct {
		hits hits
		gap  bool
	}{
		{hits{fault.Restart: 1, fault.Cut: 0}, true},
		{hits{fault.PowerOff: 0, fault.DiskFull: 0}, true},
		{hits{fault.DiskReorder: 0}, true},
		{hits{fault.PowerOff: 0, fault.DiskReorder: 0}, false},
		{hits{fault.PowerOffAt: 0, fault.PowerOff: 0}, false},
		{hits{fault.Restart: 1, fault.Heal: 0}, false},
		{hits{fault.Sever: 1, fault.Cut: 0}, false},
		{hits{fault.Cut: fault.Unknown}, false},
	} {
		var applied []fault.Applied
		for kind, n := range test.hits {
			applied = append(applied, fault.Applied{Op: fault.Op{Kind: kind}, Hits: n})
		}
		if gaps := inVain(applied); (len(gaps) > 0) != test.gap {
			t.Errorf("%+v: got %v", test, gaps)
		}
	}
}
