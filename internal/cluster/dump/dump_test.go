package dump_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/cluster/dump"
)

// What the Go runtime prints, cut to a few goroutines.
const someStacks = `goroutine 7 [running]:
github.com/distkit/dist/runtime.stacks()
	/dist/runtime/node.go:150 +0x5a

goroutine 23 [chan receive, 2 minutes]:
sync.(*WaitGroup).Wait(0xc000012345)
	/usr/local/go/src/sync/waitgroup.go:118 +0x48
example.com/helpers/wait.(*Leader).Until(0xc00001, {0x5a, 0x3})
	/src/wait/leader.go:33 +0x18
example.com/raft.startReplica({0x7f, 0xc0}, {{0x1, 0x2}})
	/src/raft/raft_test.go:45 +0x18
github.com/distkit/dist/internal/cluster/node/functions.Func[...].func1({0x1, 0x2})
	/dist/runtime/table.go:55 +0x18
github.com/distkit/dist/internal/cluster/node.(*nodeSide).call(0xc0, {0x1, 0x2})
	/dist/runtime/node.go:120 +0x18
github.com/distkit/dist/internal/cluster/wire.(*Conn).serve(0xc0)
	/dist/internal/cluster/wire/conn.go:310 +0x18
created by github.com/distkit/dist/internal/cluster/wire.(*Conn).request in goroutine 1
	/dist/internal/cluster/wire/conn.go:270 +0x18

goroutine 24 [select]:
example.com/raft.(*node).loop.func1()
	/src/raft/raft_test.go:99 +0x18
created by example.com/raft.startReplica in goroutine 23
	/src/raft/raft_test.go:41 +0x18

goroutine 25 [sleep]:
time.Sleep(0x5)
	/usr/local/go/src/runtime/time.go:300 +0x18
raft.step(0x1)
	/src/raft/b_test.go:7 +0x18
github.com/distkit/dist/internal/cluster/node/functions.Func[...].func1(...)
	/dist/runtime/table.go:55
github.com/distkit/dist/internal/cluster/node.(*nodeSide).call(0xc0)
	/dist/runtime/node.go:120 +0x18

goroutine 26 [semacquire]:
internal/poll.runtime_Semacquire(0xc0)
	/usr/local/go/src/runtime/sema.go:71 +0x18
example.com/raft.open.func2()
	/src/raft/raft_test.go:70 +0x18
github.com/distkit/dist/internal/cluster/node.protect(0xc0)
	/dist/runtime/local.go:200 +0x18
github.com/distkit/dist/runtime.(*Local).end(0xc0)
	/dist/runtime/local.go:190 +0x18

goroutine 29 [syscall]:
syscall.Syscall(0x1, 0x5)
	/usr/local/go/src/syscall/syscall_linux.go:74 +0x18
github.com/distkit/dist/internal/cluster/wire.(*Conn).serve.func1()
	/dist/internal/cluster/wire/conn.go:411 +0x18
runtime.Goexit()
	/usr/local/go/src/runtime/panic.go:694 +0x18
raft.has(0x1)
	/src/raft/b_test.go:9 +0x18
github.com/distkit/dist/internal/cluster/node/functions.Func[...].func1(...)
	/dist/runtime/table.go:55
github.com/distkit/dist/internal/cluster/node.(*nodeSide).call(0xc0)
	/dist/runtime/node.go:120 +0x18

goroutine 28 [sync.Mutex.Lock, 2 minutes]:
internal/sync.runtime_SemacquireMutex(0xc0)
	/usr/local/go/src/runtime/sema.go:95 +0x18
internal/sync.(*Mutex).lockSlow(0xc0)
	/usr/local/go/src/internal/sync/mutex.go:149 +0x18
sync.(*Mutex).Lock(...)
	/usr/local/go/src/sync/mutex.go:46
bank.(*Bank).Receive(0xc0)
	/src/bank/bank_test.go:32 +0x18
net/rpc.(*service).call(0xc0)
	/usr/local/go/src/net/rpc/server.go:382 +0x18

goroutine 27 [running]:
	goroutine running on other thread; stack unavailable
created by github.com/distkit/dist/internal/cluster/wire.(*Conn).request in goroutine 1
	/dist/internal/cluster/wire/conn.go:270 +0x18
`

func TestDumpLines(t *testing.T) {
	elapsed := regexp.MustCompile(`for 2h0m[\d.]+s$`)
	pending := []dump.Pending{{Op: "call startReplica on node-1", Since: time.Now().Add(-2 * time.Hour)}}
	for _, test := range []struct {
		name string
		d    dump.Dump
		want []string
	}{
		{"answers", dump.Dump{Node: "node-1", PID: 7, Pending: pending, Stacks: someStacks}, []string{
			"node-1 (pid 7) answers:",
			"    call startReplica on node-1 has not returned for 2h",
			"    raft.startReplica is at /src/wait/leader.go:33 [chan receive, 2 minutes], in wait.(*Leader).Until",
			"    raft.step is at /src/raft/b_test.go:7 [sleep]",
			"    a cleanup is at /src/raft/raft_test.go:70 [semacquire]",
			"    bank.(*Bank).Receive waits for a lock at /src/bank/bank_test.go:32 [sync.Mutex.Lock, 2 minutes]",
		}},
		{"after a signal", dump.Dump{Node: "node-1", Stacks: "SIGQUIT: quit\nPC=0x1 m=0\n\n" + someStacks[strings.Index(someStacks, "goroutine 25"):]}, []string{
			"node-1 answers:",
			"    raft.step is at /src/raft/b_test.go:7 [sleep]",
			"    a cleanup is at /src/raft/raft_test.go:70 [semacquire]",
			"    bank.(*Bank).Receive waits for a lock at /src/bank/bank_test.go:32 [sync.Mutex.Lock, 2 minutes]",
		}},
		{"idle", dump.Dump{Node: "node-1", PID: 7, Stacks: "goroutine 1 [running]:\nmain.main()\n\t/x.go:1 +0x1\n"}, []string{"node-1 (pid 7) answers; no call is running on it"}},
		{"silent", dump.Dump{Node: "node-1", PID: 7, Silent: "was paused by the test and is not responding", Pending: pending, Log: []string{"last"}}, []string{
			"node-1 (pid 7) was paused by the test and is not responding:",
			"    call startReplica on node-1 has not returned for 2h",
			"    | last",
		}},
	} {
		got := test.d.Lines()
		for i := range got {
			got[i] = elapsed.ReplaceAllString(got[i], "for 2h")
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

func TestWaits(t *testing.T) {
	const stacks = `goroutine 1 [chan receive]:
github.com/distkit/dist.Main(0x1)
	/dist/dist.go:9 +0x1
kv.TestMain(0x1)
	/src/kv/dist_gen_test.go:32 +0x1

goroutine 7 [select]:
github.com/distkit/dist/internal/cluster/control.(*Hub).Next(0x1)
	/dist/internal/cluster/control/talk.go:80 +0x1
github.com/distkit/dist/internal/cluster/session/call.(*emitted[...]).Events(0x1)
	/dist/runtime/emit.go:49 +0x1
kv.TestEvents(0x1)
	/dist/runtime/emit.go:39 +0x1

goroutine 8 [select]:
github.com/distkit/dist/runtime/manager.(*Node).Wait(0x1)
	/dist/runtime/manager/node.go:80 +0x1
github.com/distkit/dist.(*Node).Wait(0x1)
	/dist/cluster.go:49 +0x1
example.com/kv.wait(0x1)
	/src/kv/wait.go:5 +0x1

goroutine 10 [sync.WaitGroup.Wait]:
github.com/distkit/dist/internal/check/clients.(*Driver).Check(0x1)
	/dist/internal/check/clients/check.go:50 +0x1
github.com/distkit/dist/workload.(*Workload).Check(0x1)
	/dist/workload/workload.go:61 +0x1
kv.TestRegister(0x1)
	/src/kv/kv_test.go:20 +0x1

goroutine 11 [select]:
github.com/distkit/dist/explore.Exchanges({0x1, 0x2})
	/dist/explore/exchanges.go:55 +0x1
github.com/distkit/dist/examples/shop.sweep(0x1)
	/dist/examples/shop/sweep.go:30 +0x1

goroutine 9 [IO wait]:
internal/poll.runtime_pollWait(0x1)
	/go/src/runtime/netpoll.go:351 +0x1
github.com/distkit/dist/internal/cluster/wire.(*Conn).Serve(0x1)
	/dist/internal/cluster/wire/conn.go:99 +0x1
created by github.com/distkit/dist/internal/cluster/engine/process.New in goroutine 1
	/dist/internal/cluster/engine/process/node.go:9 +0x1
`
	want := []string{
		"dist.Events in kv.TestEvents", "dist.(*Node).Wait at /src/kv/wait.go:5",
		"workload.(*Workload).Check at /src/kv/kv_test.go:20", "explore.Exchanges at /dist/examples/shop/sweep.go:30",
	}
	if diff := cmp.Diff(want, dump.Waits(stacks)); diff != "" {
		t.Error(diff)
	}
	if !dump.IsCalled(stacks, "kv.TestEvents") || dump.IsCalled(stacks, "kv.Test") {
		t.Error("IsCalled does not match whole function names")
	}
}

// Go 1.27 prints a goroutine's pprof labels after its state.
func TestStateWithLabels(t *testing.T) {
	d := dump.Dump{Stacks: strings.Replace(someStacks, "[sleep]:", `[sleep] {shard: "[a]"}:`, 1)}
	if got := d.Stuck(); len(got) != 4 || got[1].State != "sleep" {
		t.Errorf("got %+v, want the second of four in state sleep", got)
	}
}
