package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/checktest"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
)

const operations = 1_000_000

// A subject is a simulated system, whose histories are checked.
type subject struct {
	history func(operations int, seed uint64) *oplog.Log
	want    check.Verdict
}

// database returns a subject with the histories of a store at an isolation level. They are checked as strict serializable,
// which is the most expensive check.
func database(level string, want check.Verdict) subject {
	return subject{want: want, history: func(n int, seed uint64) *oplog.Log {
		l := checktest.Store{Model: level, Clients: 10, Keys: 50, Seed: seed}.History(n)
		l.Model = "strict-serializable"
		return l
	}}
}

func streamHistory(n int, seed uint64) *oplog.Log {
	return checktest.Stream{Model: check.NoGaps, Seed: seed}.History(n)
}

func lockHistory(n int, seed uint64) *oplog.Log {
	return checktest.Lock{Model: check.Leased, Seed: seed}.History(n)
}

var checkerLines = slices.Concat(
	database("strict-serializable", check.Valid).lines("append_valid", "list-append transactions, all valid"),
	database("read-committed", check.Invalid).lines("append_cycles", "list-append transactions, full of cycles"),
	subject{streamHistory, check.Valid}.lines("stream", "writes and deliveries of a stream"),
	subject{lockHistory, check.Valid}.lines("lock", "operations on locks"),
)

func (d subject) lines(name, what string) []line {
	doc := "the check of a million " + what
	return []line{
		{name: name, doc: doc, floor: "encoding/json decodes them into structs, and keeps none", measure: d.measureTime, rounds: 3},
		{name: name + "_10x", doc: doc, floor: "the check of a tenth as many", measure: d.measureGrowth, rounds: 5},
		{name: name + "_mem", doc: "the history and all that is allocated by " + doc, floor: "the history alone", measure: d.measureMemory, bytes: true, rounds: 1},
		{name: name + "_mem_10x", doc: "all that is allocated by " + doc, floor: "the check of a tenth as many", measure: d.measureMemoryGrowth, bytes: true, rounds: 1},
	}
}

// check returns the nanoseconds that the check of l takes, in memory that is new to the process.
func (d subject) check(ctx context.Context, l *oplog.Log) (float64, error) {
	debug.FreeOSMemory()
	start := time.Now()
	c := verdict.Check(ctx, l)
	if c.Verdict != d.want {
		return 0, fmt.Errorf("a simulated history should be %v: %s", d.want, verdict.Explain(l, c))
	}
	return float64(time.Since(start)), nil
}

func (d subject) measureTime(ctx context.Context, _ *place, round int) (s sample, err error) {
	l := d.history(operations, uint64(round))
	if s.ours, err = d.check(ctx, l); err != nil {
		return s, err
	}
	var file bytes.Buffer
	if err := oplog.WriteTo(&file, l, nil); err != nil {
		return s, err
	}
	debug.FreeOSMemory()
	start := time.Now()
	for in := json.NewDecoder(&file); in.More() && err == nil; {
		var op struct {
			Client, Call, Return int64
			Outcome              string
			Steps                []struct {
				F                    string
				Key, Value, Position int64
				List                 []int64
			}
		}
		err = in.Decode(&op)
	}
	s.floor = float64(time.Since(start))
	return s, err
}

func (d subject) measureGrowth(ctx context.Context, _ *place, round int) (s sample, err error) {
	for i := range 10 { // do as much work as for the measured side, so that both get as much noise
		took, err := d.check(ctx, d.history(operations/10, uint64(10*round+i)))
		if err != nil {
			return s, err
		}
		s.floor += took / 10
	}
	s.ours, err = d.check(ctx, d.history(operations, uint64(round)))
	return s, err
}

// memory returns the size of a history of n operations, and the bytes that its check allocates. Their sum is a bound that holds
// even if no garbage is collected.
func (d subject) memory(ctx context.Context, n, round int) (history, allocated float64, err error) {
	l := d.history(n, uint64(round))
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	_, err = d.check(ctx, l)
	runtime.ReadMemStats(&after)
	return float64(before.HeapInuse), float64(after.TotalAlloc - before.TotalAlloc), err
}

func (d subject) measureMemory(ctx context.Context, _ *place, round int) (sample, error) {
	history, allocated, err := d.memory(ctx, operations, round)
	return sample{ours: history + allocated, floor: history}, err
}

func (d subject) measureMemoryGrowth(ctx context.Context, _ *place, round int) (s sample, err error) {
	_, s.floor, err = d.memory(ctx, operations/10, round)
	if err == nil {
		_, s.ours, err = d.memory(ctx, operations, round)
	}
	return s, err
}
