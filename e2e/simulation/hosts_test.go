//go:build linux && (amd64 || arm64)

package simulation

import "testing"

func TestNodesAreHosts(t *testing.T) {
	const env = "DIST_SIMULATE=twice DIST_NETWORK_ADDRESSES=per-node"
	newProject(t, searches).run("^Test(Hosts|OwnNameServer)$", env, 0, `PASS: TestHosts`, `PASS: TestOwnNameServer`, `, simulated`)
}
