package e2e_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

var verdicts = e2e.Tests("testdata/verdicts")

// TestVerdicts has a twin in package simulation.
func TestVerdicts(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const flawed = "-test.run=Around|FarFrom|Nobody|NeverReady"
	for _, backend := range []string{"links", "namespaces"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			if backend == "namespaces" {
				needNamespaces(t)
			}
			e2e.NewRun(t, verdicts, "DIST_STRICT=all DIST_NETWORK_FAULTS="+backend, "-test.v", "-test.parallel=6", "-test.skip=Simulated").Check(t, 0, `PASS: TestClients/pause`, `!block a dial`)
		})
	}
	t.Run("flawed", func(t *testing.T) {
		t.Parallel()
		e2e.NewRun(t, verdicts, "FLAWED=1 DIST_STRICT=all DIST_NETWORK_FAULTS=links", "-test.v", flawed).Check(t, 1,
			`TestServesOnlyAroundFault: .*\[idle\]`, `TestServesFarFromFault: .*\[idle\]`, `TestServesNobody: .*\[idle\]`, `TestNeverReady: .*\[unready\]`, `!--- PASS`)
	})
	t.Run("confined", func(t *testing.T) {
		t.Parallel()
		if os.Geteuid() != 0 {
			t.Skip("only root can take user namespaces away")
		}
		suite, err := verdicts.Path()
		if err != nil {
			t.Fatal(err)
		}
		r := e2e.NewRun(t, nouserns, "DIST_NETWORK_FAULTS=links", "-deny=create", "-ptrace=false", suite, "-test.v", "-test.parallel=6", "-test.run=Clients|Dial")
		config := filepath.Join(filepath.Dir(suite), "empty.toml") // the user may not be able to read the checkout
		if err := os.WriteFile(config, nil, 0o644); err != nil {
			t.Fatal(err)
		}
		r.Cmd.Dir, r.Cmd.Env = filepath.Dir(suite), append(r.Cmd.Env, "DIST_CONFIG="+config, "TMPDIR=/tmp")
		if err := r.Cmd.Run(); r.Cmd.ProcessState == nil {
			t.Fatal(err)
		}
		if r.Cmd.ProcessState.ExitCode() == 77 {
			t.Skip(r.Out.String())
		}
		r.CheckEnded(t, 0, `PASS: TestClients/pause`, `PASS: TestDialOutlastsCut`)
	})
}
