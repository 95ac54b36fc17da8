package order

import (
	"testing"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

func TestWaitInMemory(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		wait           Wait
		notified, want bool
	}{
		"a mutex":               {wait: Wait{silent: true, ended: now}, want: true},
		"a reply is withheld":   {wait: Wait{ended: now}},
		"a poll follows":        {wait: Wait{silent: true}},
		"the request was slow":  {wait: Wait{silent: true, ended: now, Unaided: time.Second}},
		"a server has notified": {wait: Wait{silent: true, ended: now}, notified: true},
	} {
		trace := &Trace{Slices: []*Slice{{}, {Wait: &test.wait}}}
		recording := &tap.Recording{Exchanges: []*tap.Exchange{{Pushed: test.notified}}}
		if got := trace.WaitInMemory(recording) != nil; got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
