//go:build linux && (amd64 || arm64)

package simulation

import "testing"

func TestEachProcessHasItsOwnLargeVariables(t *testing.T) {
	newProject(t, searches).run("TestLargeVariables", "DIST_SIMULATE=twice DIST_SEED=1", 0, `1 trial.*simulated`)
}
