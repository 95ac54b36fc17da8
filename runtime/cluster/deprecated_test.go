package cluster

import (
	"slices"
	"strings"
	"testing"
)

func TestRunningListsOnlyCalls(t *testing.T) {
	d := Dump{Stacks: someStacks + `
goroutine 99 [sync.Mutex.Lock, 2 minutes]:
sync.(*Mutex).Lock(0x1)
	/usr/local/go/src/sync/mutex.go:46 +0x18
example.com/raft.background()
	/src/raft/raft.go:5 +0x18
`}
	if !slices.ContainsFunc(d.Stuck(), func(s Stuck) bool { return s.Lock }) {
		t.Fatal("no goroutine waits for a lock")
	}
	got := strings.Join(d.Running(), "\n")
	if !strings.Contains(got, "raft.startReplica is at ") || strings.Contains(got, "raft.background") {
		t.Errorf("Running() = %s", got)
	}
}
