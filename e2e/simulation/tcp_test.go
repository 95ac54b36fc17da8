//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"testing"

	"github.com/distkit/dist/internal/cluster/network/namespaces"
)

func TestTCPFailsAsOnLinux(t *testing.T) {
	t.Run("simulated", func(t *testing.T) {
		newProject(t, searches).run("^TestTCP$", "DIST_SIMULATE=twice", 0, `PASS: TestTCP`, `, simulated`)
	})
	t.Run("namespaces", func(t *testing.T) {
		p := newProject(t, searches)
		if os.Getenv("DIST_NETWORK_ADDRESSES") == "ports" {
			t.Skip("nodes that share an address cannot have their own networks")
		}
		if err := namespaces.Try(); err != nil {
			if os.Getenv("DIST_TEST_NAMESPACES") != "" {
				t.Fatal(err)
			}
			t.Skipf("network namespaces are unavailable: %v", err)
		}
		p.run("^TestTCP$", "DIST_SIMULATE=off DIST_NETWORK_FAULTS=namespaces DIST_EXPLORE_SHRINK=0", 0, `PASS: TestTCP`, `!, simulated`)
	})
}

func TestPeerWithoutPowerIsSilent(t *testing.T) {
	newProject(t, searches).run("^TestPeerWithoutPower$", "", 0, `PASS: TestPeerWithoutPower`, `, simulated`)
}
