package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/runtime/cluster"
)

func TestRunningListsOnlyCalls(t *testing.T) {
	d := cluster.Dump{Stacks: someStacks + `
goroutine 99 [sync.Mutex.Lock, 2 minutes]:
sync.(*Mutex).Lock(0x1)
	/usr/local/go/src/sync/mutex.go:46 +0x18
example.com/raft.background()
	/src/raft/raft.go:5 +0x18
`}
	if !slices.ContainsFunc(d.Stuck(), func(s cluster.Stuck) bool { return s.Lock }) {
		t.Fatal("no goroutine waits for a lock")
	}
	//lint:ignore SA1019 it is the subject
	got := strings.Join(d.Running(), "\n")
	if !strings.Contains(got, "raft.startReplica is at ") || strings.Contains(got, "raft.background") {
		t.Errorf("Running() = %s", got)
	}
}
