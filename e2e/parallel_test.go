//go:build linux

package e2e_test

import (
	"fmt"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// TestQuota: parallel tests keep to max_nodes_on_machine, and exceed it only to get out of a deadlock.
func TestQuota(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const over = `over this machine's capacity`
	for _, test := range []struct {
		run                     string
		quota, parallel, status int
		want                    []string
	}{
		{"Forty", 7, 40, 0, []string{`PASS: TestFortyAlike/39`, `PASS: TestFortyDistinct/39`, `PASS: TestFortyOfTestBinary/39`, `: reused`, "!" + over}},
		{"Slots", 1, 1, 0, []string{`PASS: TestSlots/2/sub`, over}},
		{"Paused", 1, 1, 1, []string{`PASS: TestPaused/serial`, `DIST-USE-PARALLEL`, over}},
	} {
		t.Run(test.run, func(t *testing.T) {
			t.Parallel()
			e2e.NewRun(t, e2e.Programs, fmt.Sprint("DIST_RESOURCES_MAX_NODES_ON_MACHINE=", test.quota),
				"-test.v", "-test.timeout=3m", "-test.run=^Test"+test.run, fmt.Sprint("-test.parallel=", test.parallel)).Check(t, test.status, test.want...)
		})
	}
}
