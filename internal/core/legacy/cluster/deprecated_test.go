package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/core/legacy/cluster"
)

const someStacks = `goroutine 23 [select]:
example.com/raft.startReplica(0x1)
	/src/raft/raft_test.go:45 +0x18
github.com/distkit/dist/runtime.Func[...].func1({0x1, 0x2})
	/dist/runtime/table.go:55 +0x18
github.com/distkit/dist/runtime.(*nodeSide).call(0xc0, {0x1, 0x2})
	/dist/runtime/node.go:120 +0x18
`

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

func TestWaits(t *testing.T) {
	const stacks = `goroutine 8 [select]:
github.com/distkit/dist.(*Node).Wait(0x1)
	/dist/cluster.go:49 +0x1
kv.wait(0x1)
	/src/kv/kv_test.go:5 +0x1
`
	if got := cluster.Waits(stacks); !slices.Equal(got, []string{"dist.(*Node).Wait at /src/kv/kv_test.go:5"}) {
		t.Errorf("Waits() = %q", got)
	}
	if !cluster.IsCalled(stacks, "kv.wait") {
		t.Error("IsCalled() = false")
	}
}
