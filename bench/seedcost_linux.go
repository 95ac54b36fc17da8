package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/shard"
)

// This file compares the cost of seeds and of faults with that of a release.

// twoLoopsRelease is the last that starts a new process for each seed of a test with nodes.
const twoLoopsRelease = "fffb06d7"

// seedCostLines count the CPU time of all processes. They leave out the builds, and what else a run spends only once.
var seedCostLines = []line{{
	name:    "seed_processes",
	doc:     "CPU time for a seed of a small test with three simulated nodes, under go test (goal: ratio ≤ 0.4)",
	floor:   "the same at " + twoLoopsRelease,
	measure: besideRelease("testdata/trio", func(ctx context.Context, z zoo) (float64, error) { return z.seedCost(ctx, "TestProcesses") }),
	rounds:  3,
}, {
	name:    "seed_embedded",
	doc:     "the same with three embedded nodes (goal: ratio ≤ 0.4)",
	floor:   "the same at " + twoLoopsRelease,
	measure: besideRelease("testdata/trio", func(ctx context.Context, z zoo) (float64, error) { return z.seedCost(ctx, "TestEmbedded") }),
	rounds:  3,
}, {
	name:    "seed_no_nodes",
	doc:     "CPU time for a seed of a test that makes one HTTP request, under distkit simulate -real=false (goal: ratio ≤ 0.8)",
	floor:   "the command of " + twoLoopsRelease,
	measure: inModule(measureSeedWithoutNodes),
	rounds:  3,
}, {
	name:    "search_faults",
	doc:     "CPU time for each kill or pause in a simulated search of the zoo, with its other faults (goal: ratio ≤ 1)",
	floor:   "the same seed at " + twoLoopsRelease,
	measure: besideRelease("zoo", func(ctx context.Context, z zoo) (float64, error) { return z.faultCost(ctx) }),
	rounds:  3,
}}

// besideRelease measures a package below bench with the current dist, and a copy of it with that of twoLoopsRelease.
func besideRelease(name string, cost func(context.Context, zoo) (float64, error)) func(context.Context, *place, int) (sample, error) {
	return inPackage(name, func(ctx context.Context, z zoo) (s sample, err error) {
		released, root := z, filepath.Join(z.temp, twoLoopsRelease)
		released.dir, released.test = filepath.Join(root, "bench", name), root+".test"
		if err := extractRevision(ctx, twoLoopsRelease, root); err != nil {
			return s, err
		}
		if _, err := os.Stat(released.dir); err != nil { // the package is newer, and needs the bootstrap of that release
			if err := os.CopyFS(released.dir, os.DirFS(z.dir)); err != nil {
				return s, err
			}
			os.Remove(filepath.Join(released.dir, "dist_gen_test.go"))
			if _, err := combinedOutput(released.command(ctx, "go", "generate")); err != nil {
				return s, err
			}
		}
		if err := released.build(ctx); err != nil {
			return s, err
		}
		if s.ours, err = cost(ctx, z); err == nil {
			s.floor, err = cost(ctx, released)
		}
		return s, err
	})
}

// seedCount matches the number of seeds that one run of a test has had, in the output of -v. The first match counts.
var seedCount = regexp.MustCompile(`\b(\d+) (?:trials|seeds)\b`)

// seedCost returns the CPU time for each further seed, when -count repeats a test.
func (z zoo) seedCost(ctx context.Context, test string) (float64, error) {
	var cpu [3]time.Duration
	var seeds [3]int
	for i, count := range []int{1, 1, 121} { // the first run builds the simulation
		cmd := z.command(ctx, "go", "test", "-v", "-run=^"+test+"$", fmt.Sprint("-count=", count))
		cmd.Env = append(cmd.Env, "DIST_SEED=", "DIST_EXPLORE=", "DIST_SIMULATE=")
		out, err := combinedOutput(cmd)
		if err != nil {
			return 0, err
		}
		for run := range strings.SplitSeq(out, "--- PASS: ") {
			if m := seedCount.FindStringSubmatch(run); m != nil {
				n, _ := strconv.Atoi(m[1])
				seeds[i] += n
			}
		}
		if seeds[i] < count {
			return 0, fmt.Errorf("the output has %d seeds for %d runs:\n%s", seeds[i], count, out)
		}
		cpu[i] = processCPU(cmd)
	}
	return float64(cpu[2]-cpu[1]) / float64(seeds[2]-seeds[1]), nil
}

const requestTest = `package p

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestRequest(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "hello") }))
	defer s.Close()
	reply, err := s.Client().Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	if got, err := io.ReadAll(reply.Body); string(got) != "hello" {
		t.Errorf("got %q, %v", got, err)
	}
}
`

func measureSeedWithoutNodes(u *unchanged) sample {
	const count = 400
	u.write("p_test.go", requestTest)
	perSeed := func(program string) float64 {
		cpu := func(count int) float64 {
			return u.run(program, "simulate", "-real=false", fmt.Sprint("-count=", count), ".").cpu
		}
		cpu(1) // which builds the simulation
		return (cpu(1+count) - cpu(1)) / (count * search.UsualTrials)
	}
	return sample{ours: perSeed("distkit"), floor: perSeed(u.buildRelease(twoLoopsRelease))}
}

// faultCost returns the CPU time of a search for each kill or pause. The hits of other kinds count packets or bytes, and not faults.
func (z zoo) faultCost(ctx context.Context) (float64, error) {
	artifacts := z.test + ".artifacts"
	z.env = append(slices.Clip(z.env), "ZOO_BUG=", "DIST_EXPLORE_PARALLEL=1")
	cmd, err := z.searchCommand(ctx, "on", 30*time.Second)
	if err != nil {
		return 0, err
	}
	cmd.Env = append(cmd.Env, "DIST_ARTIFACTS_DIR="+artifacts)
	if _, err := combinedOutput(cmd); err != nil {
		return 0, err
	}
	var result shard.Result
	names, _ := filepath.Glob(filepath.Join(artifacts, "*", shard.FileName))
	if len(names) != 1 {
		return 0, fmt.Errorf("the search has left %d results, want 1", len(names))
	}
	text, err := os.ReadFile(names[0])
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	faults := result.Totals.Hits[fault.Kill] + result.Totals.Hits[fault.Pause]
	if err == nil && faults == 0 {
		err = fmt.Errorf("%s has no kill and no pause", names[0])
	}
	return float64(processCPU(cmd)) / float64(faults), err
}
