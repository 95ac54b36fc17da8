package harness

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestDeprive(t *testing.T) {
	const stack = "\n\ngoroutine 1 [running]:\nmain.main()\n\t/src/main.go:9 +0x1d"
	for _, test := range []struct {
		log    string
		status int
		lack   lack
		want   bool
	}{
		{"cannot migrate", 1, currentLack, true},
		{"cannot migrate", 1, earlierLack, false},
		{"read: connection reset by peer", 1, earlierLack, true},
		{"read: connection reset by peer", 1, noLack, false},
		{"read: connection reset by peer", 0, currentLack, true},
		{"all done", 0, currentLack, false},
		{"panic: no database" + stack, 2, currentLack, true},
		{"panic: assignment to entry in nil map" + stack, 2, currentLack, false},
		{"fatal error: concurrent map writes" + stack, 2, currentLack, false},
		{"recovered: runtime error: index out of range", 1, currentLack, false},
	} {
		e := exit{Exit: trial.Exit{Cause: trial.Crashed}, diagnosis: diagnostics.Diagnose(diagnostics.Failure{
			Code: diagnostics.NodeExitUnnoticed, Exit: &diagnostics.Exit{Code: test.status}, Log: strings.Split(test.log, "\n"),
		})}
		if test.status == 0 {
			e.Cause = trial.Finished
		}
		e.deprive(test.lack)
		if e.Deprived != test.want {
			t.Errorf("%+v: got %t", test, e.Deprived)
		}
	}
}
