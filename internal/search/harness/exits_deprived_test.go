package harness

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestDeprive(t *testing.T) {
	const stack = "\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:9 +0x1d"
	for _, test := range []struct {
		log    string
		status int
		outage exit.Outage
		want   bool
	}{
		{"cannot migrate", 1, exit.CurrentOutage, true},
		{"cannot migrate", 1, exit.EarlierOutage, false},
		{"read: connection reset by peer", 1, exit.EarlierOutage, true},
		{"read: connection reset by peer", 1, exit.NoOutage, false},
		{"read: connection reset by peer", 0, exit.CurrentOutage, true},
		{"all done", 0, exit.CurrentOutage, false},
		{"panic: no database" + stack, 2, exit.CurrentOutage, true},
		{"panic: assignment to entry in nil map" + stack, 2, exit.CurrentOutage, false},
		{"fatal error: concurrent map writes" + stack, 2, exit.CurrentOutage, false},
		{"recovered: runtime error: index out of range", 1, exit.CurrentOutage, false},
	} {
		e := record{Exit: trial.Exit{Facts: exit.Facts{Cause: exit.Crashed, Completed: test.status == 0}}, diagnosis: diagnostics.Diagnose(diagnostics.Failure{
			Code: diagnostics.NodeExitUnnoticed, Exit: &diagnostics.Exit{Code: test.status}, Log: strings.Split(test.log, "\n"),
		})}
		e.deprive(test.outage)
		if e.Deprived() != test.want {
			t.Errorf("%+v: got %t", test, e.Deprived())
		}
	}
}
