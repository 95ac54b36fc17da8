//go:build systems

package scheduler

import (
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
)

// A scenario begins with both workers paused, so that it can choose which one gets a job.
type scenario struct {
	*client
	t       *testing.T
	cluster *dist.Cluster
	first   *dist.Node
	second  *dist.Node
}

// TestDirected shows that each bug can be reached.
//
//dist:nodes=1 group=scheduler ports=http simulate=only
//dist:nodes=1 group=store ports=http
//dist:nodes=2 group=worker
func TestDirected(t *testing.T) {
	for _, test := range []struct {
		bug          string
		compactEvery int
		run          func(scenario)
	}{
		{"deadline-not-restored", 1000, deadlineNotRestored},
		{"unfenced-write", 1000, unfencedWrite},
		{"slot-leak", 1000, slotLeak},
		{"number-reused", 3, numberReused},
		{"double-release", 1000, doubleRelease},
		{"requeue-in-two-steps", 1000, requeueInTwoSteps},
	} {
		t.Run(test.bug, func(t *testing.T) {
			c := dist.Require(t)
			workers := c.Group("worker")
			s := scenario{start(t.Context(), c, test.compactEvery), t, c, workers.Node(0), workers.Node(1)}
			time.Sleep(pollInterval / 2)
			s.first.Pause()
			s.second.Pause()
			time.Sleep(pollInterval) // each will poll as soon as it resumes
			test.run(s)
			s.audit(t)
		})
	}
}

func (s scenario) addJob() { server.Must(s.submit(s.t.Context(), "document")) }

// startJob returns when the first worker has read a new job's document, and has not written it yet.
func (s scenario) startJob() {
	s.addJob()
	s.first.Resume()
	time.Sleep(workTime * 3 / 4)
}

func deadlineNotRestored(s scenario) {
	s.startJob()
	s.scheduler.Kill()
	time.Sleep(2 * time.Second) // the worker gives up
	s.scheduler.Restart(s.t.Context())
	s.addJob()
}

func unfencedWrite(s scenario) {
	s.startJob()
	s.first.Pause()
	s.addJob()
	s.second.Resume()
	time.Sleep(2 * Lease)
	s.first.Resume()
	time.Sleep(time.Second)
}

func slotLeak(s scenario) {
	s.store.Kill()
	s.addJob()
	s.first.Resume()
	time.Sleep((maxRunning + 1) * Lease)
	s.store.Restart(s.t.Context())
}

func numberReused(s scenario) {
	s.startJob()
	time.Sleep(time.Second) // its completion is the third record
	s.scheduler.Kill()
	s.scheduler.Restart(s.t.Context())
	time.Sleep(time.Second)
	s.addJob()
}

func doubleRelease(s scenario) {
	s.startJob()
	s.cluster.Link(s.scheduler, s.first).Sever() // loses the reply to the completion
	s.addJob()
	s.addJob()
	time.Sleep(2 * workTime)
	s.second.Resume()
	time.Sleep(workTime * 3 / 4)
	s.second.Pause()
	s.cluster.Heal()
	time.Sleep(2 * time.Second)
	s.second.Resume()
}

func requeueInTwoSteps(s scenario) {
	s.startJob()
	s.first.Kill()
	s.scheduler.Disk().Syncs().Slow(2 * Lease)
	time.Sleep(2 * Lease) // the expiry is in its first sync
	s.scheduler.Kill()
	s.scheduler.Disk().Heal()
	s.scheduler.Restart(s.t.Context())
	s.second.Resume()
}
