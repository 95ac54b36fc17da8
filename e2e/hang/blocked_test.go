// Package hang_test checks what dist reports about a test that hangs in a package for users.
package hang_test

//go:generate go run github.com/distkit/dist/cmd/distgen

import (
	"context"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// hangVar names the package in which TestSubject hangs.
const hangVar = "HANG_TEST_IN"

// Shortly before -timeout expires, dist names the function that the test is blocked in.
func TestBlockedTestIsReported(t *testing.T) {
	testenv.NeedExtended(t) // it waits for the timeout
	for in, function := range map[string]string{"workload": "workload.Custom[...]", "explore": "explore.Exchanges"} {
		t.Run(in, func(t *testing.T) {
			t.Parallel()
			// dist reports in the last tenth of the time, which has to be enough on a busy machine.
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSubject$", "-test.timeout=20s")
			cmd.Env = append(os.Environ(), hangVar+"="+in, "DIST_ARTIFACTS_KEEP=never")
			out, err := cmd.CombinedOutput()
			want := regexp.MustCompile(`(?m)the test is blocked in ` + regexp.QuoteMeta(function) + ` at .*blocked_test\.go:\d+$`)
			if cmd.ProcessState.ExitCode() != 2 || !want.Match(out) {
				t.Errorf("got %v, want exit status 2 and a line that matches %s:\n%s", err, want, out)
			}
		})
	}
}

//dist:nodes=1
func TestSubject(t *testing.T) {
	switch os.Getenv(hangVar) {
	case "workload":
		hangInWorkload(t, dist.Require(t))
	case "explore":
		request := func(context.Context, *dist.Node, string) error { return nil }
		check := func(context.Context, string, []error) error { return nil }
		explore.Exchanges(blockingT{t}, dist.Require(t), request, check)
	default:
		t.Skip("TestBlockedTestIsReported runs this one")
	}
}

// hangInWorkload starts a workload whose generator blocks. Custom waits for the first write.
func hangInWorkload(t *testing.T, c *dist.Cluster) {
	spec := workload.Spec[int, int]{
		Name:  "echo",
		Next:  func(*rand.Rand, bool) int { select {} },
		Check: func([]workload.Operation[int, int]) []workload.Anomaly { return nil },
	}
	workload.Custom(t, c, spec, func(*dist.Node) (workload.CustomClient[int, int], error) { return echo{}, nil })
}

type echo struct{}

func (echo) Do(_ context.Context, in int) (int, error) { return in, nil }

// A blockingT blocks whatever it is passed to. A request that blocks would not do: Exchanges abandons it in time.
type blockingT struct{ *testing.T }

func (blockingT) Helper() { select {} }
