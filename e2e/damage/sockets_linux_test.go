package damage

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/testenv"
)

// envSocket tells a child process of TestSocketsAreDiagnosed how to fail.
const envSocket = "DAMAGE_SOCKET"

func listenUnix(ctx context.Context) error {
	name := "admin"
	if os.Getenv(envSocket) == "long path" {
		name = strings.Repeat("x", 108)
	}
	l, err := net.Listen("unix", filepath.Join(dist.Self(ctx).Dir(), name))
	if err == nil {
		dist.T(ctx).Cleanup(func() { l.Close() })
	}
	return err
}

func TestSocketsAreDiagnosed(t *testing.T) {
	testenv.NeedExtended(t)
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	if scenario := os.Getenv(envSocket); scenario != "" {
		failWithSocket(t, scenario)
		return
	}
	const (
		hidden  = "only the processes of node-1 can connect to the Unix socket"
		tooLong = "the path of a Unix socket is too long"
	)
	for scenario, want := range map[string]string{
		"no fault":              hidden,
		"refused after a fault": hidden,
		"unused":                "",
		"long path":             tooLong,
	} {
		t.Run(scenario, func(t *testing.T) {
			cmd := exec.Command(os.Args[0], "-test.run=^TestSocketsAreDiagnosed$")
			cmd.Env = append(os.Environ(), envSocket+"="+scenario)
			out, err := cmd.CombinedOutput()
			if err == nil {
				t.Fatalf("the test has passed:\n%s", out)
			}
			for _, text := range []string{hidden, tooLong} {
				if got := strings.Contains(string(out), text); got != (text == want) {
					t.Errorf("the output has %q: %t\n%s", text, got, out)
				}
			}
		})
	}
}

func failWithSocket(t *testing.T, scenario string) {
	ctx := t.Context()
	n := dist.Require(t, dist.Nodes(1)).Node(0)
	if scenario != "no fault" {
		n.PowerOff(ctx)
		n.Restart(ctx)
	}
	n.Do(ctx, listenUnix)
	if scenario == "refused after a fault" {
		_, err := net.Dial("unix", filepath.Join(n.Dir(), "admin"))
		t.Fatal(err)
	}
	t.Error("no answer")
}
