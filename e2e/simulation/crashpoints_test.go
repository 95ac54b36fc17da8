//go:build linux && (amd64 || arm64)

package simulation

import "testing"

func TestCrashInRareCode(t *testing.T) {
	t.Parallel()
	const shrink, replay = search + "DIST_EXPLORE_SHRINK=10m ", "TestRareCode/^[0-9a-f]+$"
	const lost, step = `the job is lost`, `at any time: kill all nodes at the 1st "\w+ jobs, after \w+, in simulation.jobLog.`
	t.Run("function", func(t *testing.T) {
		p := newProject(t, searches)
		p.run("TestRareCode", shrink, 1, lost, `2 steps, shrunk`, step+`requeue #[12]"`)
		p.run(replay, noShrink, 1, lost, `!adapted:`)
		p.run(replay, noShrink+"FIXED=moved", 1, lost, `adapted:.* 4th operation`)
		p.run(replay, "FIXED=1", 0, `--- PASS: TestRareCode/`)
	})
	t.Run("branch", func(t *testing.T) {
		newProject(t, searches).run("TestRareCode", shrink+"WAY=branch", 1, lost, `2 steps, shrunk`, step+`work #[23]"`)
	})
}
