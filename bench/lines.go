package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/bench/internal/inside"
)

// A sample is one round of one line, in nanoseconds or bytes.
type sample struct {
	ours, floor float64
}

// A line is one thing that is measured.
type line struct {
	name    string
	doc     string // what is measured
	floor   string // against what
	bytes   bool   // memory, not time
	measure func(ctx context.Context, p *place, round int) (sample, error)
	rounds  int // at most, if not 0: a round is long
}

var lines = slices.Concat([]line{
	start(1), start(3), start(16), start(64), start(256),
	{
		name:    "start_mixed",
		doc:     "from the test process's TestMain until a cluster of 3 nodes of a program and 3 of the test binary is there",
		floor:   "two clusters of 3 nodes, one of each kind, started by two test processes at once",
		measure: inBinary(measureMixed),
	},
	{
		name:    "call_64b",
		doc:     "dist.Call with an argument and a result of 64 bytes, median",
		floor:   "frames with ids over a socket pair to another process",
		measure: one(inside.Job{Kind: inside.Calls, Nodes: 1, Size: 64, Callers: 1, Calls: 200}),
	},
	{
		name:    "call_busy",
		doc:     "dist.Call, 64 bytes, while another job spins 12 threads for each processor, median",
		floor:   "frames with ids over a socket pair, under the same load",
		measure: one(inside.Job{Kind: inside.Calls, Nodes: 1, Size: 64, Callers: 1, Calls: 200, Load: 12}),
	},
	{
		name:    "call_after_pause",
		doc:     "dist.Call, 64 bytes, after 5 ms without one, median",
		floor:   "frames with ids over a socket pair, after the same pause",
		measure: one(inside.Job{Kind: inside.Calls, Nodes: 1, Size: 64, Callers: 1, Calls: 8, Pause: 5 * time.Millisecond}),
		rounds:  9,
	},
	{
		name:    "call_1mib",
		doc:     "dist.Call with an argument and a result of 1 MiB, median",
		floor:   "frames with ids over a socket pair to another process",
		measure: one(inside.Job{Kind: inside.Calls, Nodes: 1, Size: 1 << 20, Callers: 1, Calls: 10}),
	},
	{
		name:    "call_64_callers",
		doc:     "time per dist.Call, 64 bytes, by 64 goroutines at once",
		floor:   "frames with ids over a socket pair, by 64 goroutines at once",
		measure: one(inside.Job{Kind: inside.Calls, Nodes: 1, Size: 64, Callers: 64, Calls: 50}),
	},
	{
		name:    "event",
		doc:     "an event of a call, recorded",
		floor:   "a write of as many bytes to a file",
		measure: one(inside.Job{Kind: inside.Events, Nodes: 1}),
	},
	{
		name:  "call_recorded",
		doc:   "dist.Call, 64 bytes, while events are recorded, median",
		floor: "the same while none are",
		measure: apart(
			inside.Job{Kind: inside.Calls, Nodes: 1, Size: 64, Callers: 1, Calls: 400},
			inside.Job{Kind: inside.Calls, Nodes: 1, Size: 64, Callers: 1, Calls: 400, Unrecorded: true}),
	},
	{
		name:    "lease_reused",
		doc:     "dist.Require, 3 nodes, while 3 used ones are clean",
		floor:   "a call to each of 3 nodes at once",
		measure: one(inside.Job{Kind: inside.Leases, Nodes: 3, Reuse: true}),
	},
	{
		name:    "lease_kept",
		doc:     "a shared lease of 3 servers that are already up, by a client that asks for the first time",
		floor:   "a connection to each of them, at once",
		measure: leaseKept,
	},
	diagnose(1), diagnose(3),
	{
		name:    "link_64b",
		doc:     "round trip of 64 bytes between two nodes whose links can be cut, median",
		floor:   "the same by way of a proxy that is io.Copy and nothing else",
		measure: one(inside.Job{Kind: inside.Link, Nodes: 2, Size: 64, Calls: 200}),
	},
	{
		name:    "link_1mib",
		doc:     "1 MiB of a stream from one node to another by way of a link that can be cut, median",
		floor:   "the same by way of a proxy that is io.Copy and nothing else",
		measure: one(inside.Job{Kind: inside.Stream, Nodes: 2, Size: 1 << 20, Calls: 40}),
	},
	{
		name:    "udp_64b",
		doc:     "round trip of a datagram of 64 bytes between two nodes whose links can be cut, median",
		floor:   "the same by way of a proxy for that one client and nothing else",
		measure: one(inside.Job{Kind: inside.Datagram, Nodes: 2, Size: 64, Calls: 200}),
	},
	{
		name:    "cut",
		doc:     "Cluster.Isolate of a node that is in the middle of a stream, median",
		floor:   "a call to that node",
		measure: one(inside.Job{Kind: inside.Cut, Nodes: 2}),
	},
	{
		name:    "heal",
		doc:     "Cluster.Heal of the same, until the stream flows again, median",
		floor:   "a call to that node",
		measure: one(inside.Job{Kind: inside.Heal, Nodes: 2}),
	},
	connected("links", 3), connected("links", 16), connected("links", 64),
	connected("namespaces", 3), connected("namespaces", 16), connected("namespaces", 64),
	{
		name:    "namespaces_64b",
		doc:     "round trip of 64 bytes between two nodes in networks of their own, median",
		floor:   "the same over the loopback interface, without networks that can have faults",
		measure: against("namespaces", inside.Job{Kind: inside.Talk, Nodes: 2, Size: 64, Calls: 200}),
	},
	{
		name:    "namespaces_1mib",
		doc:     "1 MiB of a stream from one node to another in networks of their own, median",
		floor:   "the same over the loopback interface, without networks that can have faults",
		measure: against("namespaces", inside.Job{Kind: inside.Flow, Nodes: 2, Size: 1 << 20, Calls: 40}),
	},
	{
		name:    "disk_write",
		doc:     "64 MiB written by a node, in blocks of 1 MiB, and synced in the end, on a disk that can lose its power, median",
		floor:   "the same on the machine's own disk",
		measure: onDisk(inside.Job{Kind: inside.DiskWrite, Nodes: 1, Size: 1 << 20, Calls: 64}),
	},
	{
		name:    "disk_sync",
		doc:     "4 KiB written by a node, and synced, on a disk that can lose its power, median",
		floor:   "the same on the machine's own disk",
		measure: onDisk(inside.Job{Kind: inside.DiskSync, Nodes: 1, Size: 4 << 10, Calls: 50}),
	},
	{
		name:    "lost_reply",
		doc:     "a run of explore.Exchanges that loses a reply, and the run that follows it, for a request of 5 synced writes, mean",
		floor:   "the failed request, its retry and the check, without links",
		measure: one(inside.Job{Kind: inside.LostReply, Nodes: 2, Calls: 5}),
	},
	{
		name:    "order",
		doc:     "an order of explore.Interleavings in which nothing blocks, for two requests of 6 calls, median",
		floor:   "the two requests and the check, without links",
		measure: one(inside.Job{Kind: inside.Order, Nodes: 3, Calls: 6}),
		rounds:  9,
	},
	{
		name:    "orders_locked",
		doc:     "all of explore.Interleavings, for two requests of 6 calls that hold a lock from the second to the last",
		floor:   "the same without the lock",
		measure: one(inside.Job{Kind: inside.LockedOrders, Nodes: 3, Calls: 6, Unlocked: 1}),
		rounds:  3,
	},
	{
		name:    "orders_one_lock",
		doc:     "all of explore.Interleavings, for two requests of 10 calls that hold a lock from the first to the last",
		floor:   "the same without the lock",
		measure: one(inside.Job{Kind: inside.LockedOrders, Nodes: 3, Calls: 10}),
		rounds:  3,
	},
	{
		name:    "orders_in_process",
		doc:     "all of Interleavings with explore.InProcess, for two requests of 6 calls",
		floor:   "the same sweep on nodes",
		measure: one(inside.Job{Kind: inside.InProcess, Nodes: 3, Calls: 6}),
		rounds:  5,
	},
	crashState("crash_state", "64 KiB", 64<<10), crashState("crash_state_4mib", "4 MiB", 4<<20),
	{
		name:  "crash_10x",
		doc:   "explore.Crashes of 1,000 synced and acknowledged writes to a store of 64 KiB",
		floor: "the same of 100",
		measure: func(ctx context.Context, p *place, round int) (sample, error) {
			many, err := onDisk(inside.Job{Kind: inside.CrashSweep, Nodes: 1, Size: 64 << 10, Calls: 1000})(ctx, p, round)
			if err != nil {
				return many, err
			}
			few, err := onDisk(inside.Job{Kind: inside.CrashSweep, Nodes: 1, Size: 64 << 10, Calls: 100})(ctx, p, round)
			return sample{ours: many.ours, floor: few.ours}, err
		},
		rounds: 3,
	},
	{
		name:    "stop_3",
		doc:     "the end of a lease of 3 nodes, from the end of its test",
		floor:   "3 bare processes, told to exit, until they are reaped",
		measure: one(inside.Job{Kind: inside.Stops, Nodes: 3}),
	},
}, trialLines, clockLines, reap, idle, checkerLines, mergeLines, []line{
	{
		name:    "distgen_none",
		doc:     "processor time of distgen ./... in a large module where no test needs a cluster",
		floor:   "to count the tests in the same files with grep",
		measure: inTree(measureNone),
	},
	{
		name:    "distgen_some",
		doc:     "processor time of distgen ./... in a large module where 5 packages need clusters, all built before",
		floor:   "go list of these 5 packages with all that they import, built before",
		measure: inTree(measureSome),
	},
	{
		name:    "vet_overhead",
		doc:     "processor time of go vet -vettool=distvet for 5 packages whose tests have changed, all else built and vetted before",
		floor:   "go vet of the same packages",
		measure: inTree(measureVet),
	},
})

// one has a fresh process measure both.
func one(j inside.Job) func(context.Context, *place, int) (sample, error) {
	return inBinary(func(ctx context.Context, b *binary, _ int) (sample, error) {
		s, err := b.do(ctx, j)
		return sample{s.Ours, s.Floor}, err
	})
}

// apart has a fresh process each measure ours and the floor: both times everything is
// done for the first time.
func apart(ours, floor inside.Job) func(context.Context, *place, int) (sample, error) {
	return inBinary(func(ctx context.Context, b *binary, round int) (s sample, err error) {
		for i := range 2 {
			j, to := ours, &s.ours
			if (i+round)%2 == 1 {
				j, to = floor, &s.floor
			}
			got, err := b.do(ctx, j)
			if err != nil {
				return s, err
			}
			*to = got.Ours
		}
		return s, nil
	})
}

// measureMixed measures a cluster of two kinds of node against its parts.
func measureMixed(ctx context.Context, b *binary, round int) (s sample, err error) {
	whole := func() error {
		got, err := b.do(ctx, inside.Job{Kind: inside.Start, Nodes: 3, Servers: 3})
		s.ours = got.Ours
		return err
	}
	parts := func() error {
		var got [2]inside.Sample
		var errs [2]error
		var wg sync.WaitGroup
		for i, j := range []inside.Job{{Kind: inside.Start, Nodes: 3}, {Kind: inside.Start, Servers: 3}} {
			wg.Go(func() { got[i], errs[i] = b.do(ctx, j) })
		}
		wg.Wait()
		s.floor = max(got[0].Ours, got[1].Ours)
		return errors.Join(errs[:]...)
	}
	if round%2 == 1 {
		return s, errors.Join(parts(), whole())
	}
	return s, errors.Join(whole(), parts())
}

// against measures a job in a network that can have faults by a backend, and in one
// that cannot.
func against(by string, j inside.Job) func(context.Context, *place, int) (sample, error) {
	with := j
	with.Faults = by
	return apart(with, j)
}

// connected is the start of nodes with a network that can have faults.
func connected(by string, n int) line {
	return line{
		name:    fmt.Sprintf("start_%s_%d", by, n),
		doc:     fmt.Sprintf("from the test process's TestMain until %d nodes in a network that can have faults, by %s, have answered a call", n, by),
		floor:   "the same without the network",
		measure: against(by, inside.Job{Kind: inside.Start, Nodes: n}),
	}
}

func crashState(name, sizeText string, size int) line {
	return line{
		name:    name,
		doc:     "explore.Crashes of 200 writes to a store of " + sizeText + ", recording included, per state",
		floor:   "a bare process that reads the store and exits, with all cores busy",
		measure: onDisk(inside.Job{Kind: inside.CrashState, Nodes: 1, Size: size, Calls: 200}),
		rounds:  5,
	}
}

func start(n int) line {
	l := line{
		name:    fmt.Sprintf("start_%d", n),
		doc:     fmt.Sprintf("from the test process's TestMain until %d node(s) have answered a call", n),
		floor:   fmt.Sprintf("start %d bare process(es) of the same binary, until their TestMain has written a byte", n),
		measure: apart(inside.Job{Kind: inside.Start, Nodes: n}, inside.Job{Kind: inside.StartBare, Nodes: n}),
	}
	if n >= 64 {
		l.rounds = 256 / n * 3 // each takes a while
	}
	return l
}

func diagnose(n int) line {
	return line{
		name:    fmt.Sprintf("diagnose_%d", n),
		doc:     fmt.Sprintf("from the test process's TestMain until the message is there why %d node(s) that exit at once do not start", n),
		floor:   fmt.Sprintf("start %d bare process(es) of the same binary that exit at once, until reaped", n),
		measure: apart(inside.Job{Kind: inside.Diagnose, Nodes: n}, inside.Job{Kind: inside.ExitBare, Nodes: n}),
	}
}
