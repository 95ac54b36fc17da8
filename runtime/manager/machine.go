package manager

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/distkit/dist/internal/config"
)

// These are high estimates of what one node takes. They limit the size of a single
// cluster, not how many nodes run at once.
const (
	nodesPerCore      = 128
	memoryPerNode     = 16 << 20 // bytes
	memoryPerRaceNode = 64 << 20
	filesPerNode      = 8  // descriptors of the test process
	threadsPerNode    = 16 // RLIMIT_NPROC counts threads
)

// capacity is how many nodes of one test binary this machine can run if it is idle.
func capacity(race bool) Limit {
	limit := Limit{nodesPerCore * runtime.NumCPU(), fmt.Sprintf("%d cores, at %d nodes each", runtime.NumCPU(), nodesPerCore)}
	lower := func(n int, source string) {
		if n = max(n, 1); n < limit.Nodes {
			limit = Limit{n, source}
		}
	}
	per := memoryOf(race)
	if total, source := memoryHere(); total > 0 {
		lower(int(total/per), fmt.Sprintf("%d MiB of %s, at %d MiB a node", total>>20, source, per>>20))
	}
	if n := rlimitFiles(); n > 0 {
		lower(int(n/filesPerNode), fmt.Sprintf("the limit of %d open files (ulimit -n), at %d a node", n, filesPerNode))
	}
	if n := rlimitProcesses(); n > 0 {
		lower(int(n/threadsPerNode), fmt.Sprintf("the limit of %d processes (ulimit -u), at %d threads a node", n, threadsPerNode))
	}
	return limit
}

// machine is capacity, looked up once.
var machine = sync.OnceValue(func() Limit { return capacity(RaceEnabled) })

// nodesPerCoreAtOnce is how many nodes of all tests together may run for each core. On two
// cores, go test runs two packages at a time (its -p). Both then have room for two clusters of
// eight nodes. With more nodes, tests would only slow
// each other down and miss their own deadlines.
const nodesPerCoreAtOnce = 16

// atOnce is how many nodes of all test binaries together run on this machine at
// once. Unlike capacity, this limit only delays a test and never refuses it.
func atOnce(race bool) Limit {
	limit := Limit{nodesPerCoreAtOnce * cores, fmt.Sprintf("%d cores, at %d nodes each", cores, nodesPerCoreAtOnce)}
	lower := func(n int, source string) {
		if n = max(n, 1); n < limit.Nodes {
			limit = Limit{n, source}
		}
	}
	// Half of the limit: other programs have processes, too.
	if total, source := memoryHere(); total > 0 {
		per := memoryOf(race)
		lower(int(total/2/per), fmt.Sprintf("half of %d MiB of %s, at %d MiB a node", total>>20, source, per>>20))
	}
	if n := rlimitProcesses(); n > 0 {
		lower(int(n/2/threadsPerNode), fmt.Sprintf("half the limit of %d processes (ulimit -u), at %d threads a node", n, threadsPerNode))
	}
	if n := cgroupProcesses(); n > 0 {
		lower(int(n/2/threadsPerNode), fmt.Sprintf("half the limit of %d processes in this control group, at %d threads a node", n, threadsPerNode))
	}
	return limit
}

// cores is how many cores this process may use. The Go runtime knows the quota of the
// control group. -test.cpu does not change the number.
var cores = func() int {
	if os.Getenv("GOMAXPROCS") != "" {
		return runtime.NumCPU()
	}
	return min(runtime.NumCPU(), runtime.GOMAXPROCS(0))
}()

// memoryHere is memory, looked up once.
var memoryHere = sync.OnceValues(memory)

func memoryOf(race bool) uint64 {
	if race {
		return memoryPerRaceNode
	}
	return memoryPerNode
}

// machineAtOnce is atOnce, looked up once.
var machineAtOnce = sync.OnceValue(func() Limit { return atOnce(RaceEnabled) })

// AtOnce is how many nodes of all test binaries run at once: the machine's
// number, unless the configuration has one.
func AtOnce(c *config.Config) Limit {
	if n := c.Resources.MaxNodesOnMachine; n > 0 {
		return Limit{n, "resources.max_nodes_on_machine (" + c.Source("resources.max_nodes_on_machine") + ")"}
	}
	return machineAtOnce()
}

// unused is how many more nodes fit into the memory that is free at the moment. The memory
// is measured once a second, because nodes that are just starting have not taken theirs yet.
var unused = func() func() int {
	const most = 1 << 20 // nodes: no limit is known
	var (
		mu   sync.Mutex
		when time.Time
		n    int
	)
	return func() int {
		mu.Lock()
		defer mu.Unlock()
		if now := time.Now(); now.Sub(when) > time.Second {
			when, n = now, most
			if free, ok := freeMemory(); ok {
				n = int(min(free/memoryOf(RaceEnabled), most))
			}
		}
		return n
	}
}()
