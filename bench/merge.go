package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/shard"
)

var mergeLines = []line{{
	name:  "merge_10x",
	doc:   "reading and adding up 1,000 simulated shards, each with 50 crash points and 3 of 20 failures",
	floor: "the same of 100",
	measure: func(context.Context, *place, int) (s sample, err error) {
		if s.ours, err = measureMerge(1000); err == nil {
			s.floor, err = measureMerge(100)
		}
		return s, err
	},
	rounds: 7,
}}

func measureMerge(shards int) (nanoseconds float64, err error) {
	root, err := os.MkdirTemp("", "dist-bench-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(root)
	for i := range shards {
		dir := filepath.Join(root, fmt.Sprint(i))
		if err := cmp.Or(os.Mkdir(dir, 0o700), simulatedShard(i).Write(dir)); err != nil {
			return 0, err
		}
	}
	runtime.GC() // the garbage of writing them
	began := time.Now()
	in, err := shard.Load(root)
	if len(in.Results) != shards {
		return 0, fmt.Errorf("read %d of %d shards: %v %v", len(in.Results), shards, err, in.Problems)
	}
	shard.Merge(in, func(string) string { return "code" })
	return float64(time.Since(began)), nil
}

func simulatedShard(i int) *shard.Result {
	r := &shard.Result{ID: fmt.Sprint(i), Package: "kv", Test: "TestExplore", Code: "code", Finished: true, Totals: search.NewTotals()}
	r.Totals.Points[fault.KillAt] = make(map[string]int)
	for p := range 50 {
		r.Totals.Points[fault.KillAt][fmt.Sprint("write file-", p)] = (i + p) % 3
	}
	for f := range 3 {
		plan := faultplan.Plan{Seed: uint64(i + 1), Steps: []faultplan.Step{{Kind: fault.Kill, Nodes: []faultplan.Target{faultplan.All}}}}
		file := faultplan.File{Plan: plan, Identity: finding.Identity{Signature: fmt.Sprint("bug ", (i+f)%20)}}
		r.Failures = append(r.Failures, shard.Failure{Plan: file.Format()})
	}
	return r
}
