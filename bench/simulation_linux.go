package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sim/support"
)

// simulationLines returns no lines on a machine that cannot simulate. Both sides of a line draw the same plans, and have the time
// for about equally many.
func simulationLines() []line {
	if support.Platform(runtime.GOOS, runtime.GOARCH, runtime.Version()) != nil {
		return nil
	}
	return slices.Concat([]line{{
		name:    "simulated_cpu",
		doc:     "CPU time for 1,000 operations of a simulated search of the zoo, in all processes",
		floor:   "the same search on real processes",
		measure: inZoo(measureSimulatedCPU),
		rounds:  3,
	}, {
		name:    "simulated_cores",
		doc:     "time for a trial of that search, on two cores",
		floor:   "on one core",
		measure: inZoo(measureSimulatedCores),
		rounds:  3,
	}, {
		name:    "simulated_memory",
		doc:     "resident memory of that search after a minute, without the processes of its trials",
		floor:   "after 10 s",
		bytes:   true,
		measure: inZoo(measureSimulatedMemory),
		rounds:  1,
	}, {
		name:    "simulated_calm",
		doc:     "CPU time for 1,000 operations of 32 calm trials of the zoo",
		floor:   "the same seeds at " + firstSimulatingRelease + ", in turns",
		measure: inZoo(measureCalmTrials),
		rounds:  1,
	}, {
		name:    "simulated_nodes",
		doc:     "CPU time of a calm trial in which each of 256 nodes makes 100 HTTP requests",
		floor:   "64 nodes",
		measure: inRing(func(c trialCost) float64 { return float64(c.cpu) }),
		rounds:  5,
	}, {
		name:    "simulated_nodes_memory",
		doc:     "peak of the resident memory of that trial",
		floor:   "64 nodes",
		bytes:   true,
		measure: inRing(func(c trialCost) float64 { return float64(c.memory) }),
		rounds:  1,
	}, firstBuildLine}, seedCostLines, coreLines, unchangedLines, verdictLines, stressLines())
}

func measureSimulatedCPU(ctx context.Context, z zoo) (sample, error) {
	cost := func(s searched) float64 { return 1000 * float64(s.cpu) / float64(s.operations) }
	ours, err := z.search(ctx, "on", 3*time.Second)
	if err != nil {
		return sample{}, err
	}
	floor, err := z.search(ctx, "off", 20*time.Second)
	return sample{ours: cost(ours), floor: cost(floor)}, err
}

func measureSimulatedCores(ctx context.Context, z zoo) (sample, error) {
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil || allowed.Count() < 2 {
		return sample{}, errors.Join(err, errors.New("this line needs two cores"))
	}
	var cores []string
	var perTrial []float64
	for core := 0; len(cores) < 2; core++ {
		if !allowed.IsSet(core) {
			continue
		}
		cores = append(cores, strconv.Itoa(core))
		s, err := z.search(ctx, "on", 24*time.Second/time.Duration(len(cores)), "taskset", "-c", strings.Join(cores, ","))
		if err != nil {
			return sample{}, err
		}
		perTrial = append(perTrial, float64(s.wall)/float64(s.trials))
	}
	return sample{ours: perTrial[1], floor: perTrial[0]}, nil
}

// measureSimulatedMemory takes a reading at each line of progress, which comes every five seconds.
func measureSimulatedMemory(ctx context.Context, z zoo) (sample, error) {
	cmd, err := z.searchCommand(ctx, "on", 62*time.Second)
	if err != nil {
		return sample{}, err
	}
	out, err := cmd.StdoutPipe()
	if err == nil {
		cmd.Stderr = cmd.Stdout
		err = cmd.Start()
	}
	if err != nil {
		return sample{}, err
	}
	var readings []float64
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var size, resident int // in pages
		statm, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", cmd.Process.Pid))
		if fmt.Sscan(string(statm), &size, &resident); resident > 0 && strings.Contains(lines.Text(), "trials/sec") {
			readings = append(readings, float64(resident*os.Getpagesize()))
		}
	}
	if err := cmd.Wait(); err != nil || len(readings) < 3 {
		return sample{}, errors.Join(err, errors.New("the search of the zoo has ended early"))
	}
	return sample{ours: readings[len(readings)-1], floor: readings[1]}, nil
}
