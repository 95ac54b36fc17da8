package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/isolation"
	"github.com/distkit/dist/internal/check/isolation/simulated"
	"github.com/distkit/dist/internal/check/oplog"
)

const transactions = 1_000_000

// A database is the isolation level of a simulated store. Its histories are checked as strict
// serializable, which is the most work.
type database string

// appendLines are the lines of the checker for transactions, on the histories of d.
func appendLines(name, what string, d database) []line {
	doc := "the check of a million list-append transactions, " + what
	return []line{
		{name: name, doc: doc, floor: "encoding/json decodes them into structs, and keeps none", measure: d.measureTime, rounds: 3},
		{name: name + "_10x", doc: doc, floor: "the check of a tenth as many", measure: d.measureGrowth, rounds: 5},
		{name: name + "_mem", doc: "the history and all that is allocated by " + doc, floor: "the history alone", measure: d.measureMemory, bytes: true, rounds: 1},
	}
}

func (d database) history(n, round int) *oplog.Log {
	l := simulated.Store{Model: string(d), Clients: 10, Keys: 50, Seed: uint64(round)}.History(n)
	l.Model = "strict-serializable"
	return l
}

// check returns the nanoseconds that the check of l takes, in memory that is new to the process.
func (d database) check(ctx context.Context, l *oplog.Log) (float64, error) {
	debug.FreeOSMemory()
	start := time.Now()
	c := isolation.Check(ctx, l)
	if c.Verdict == check.Unknown || (c.Verdict == check.Valid) != (string(d) == l.Model) {
		return 0, fmt.Errorf("the history of a %s store is %v as %s %s", d, c.Verdict, l.Model, c.Reason)
	}
	return float64(time.Since(start)), nil
}

func (d database) measureTime(ctx context.Context, _ *place, round int) (s sample, err error) {
	l := d.history(transactions, round)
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
				F          string
				Key, Value int64
				List       []int64
			}
		}
		err = in.Decode(&op)
	}
	s.floor = float64(time.Since(start))
	return s, err
}

func (d database) measureGrowth(ctx context.Context, _ *place, round int) (s sample, err error) {
	for i := range 10 { // as much work as on the other side, so that both meet as much noise
		took, err := d.check(ctx, d.history(transactions/10, 10*round+i))
		if err != nil {
			return s, err
		}
		s.floor += took / 10
	}
	s.ours, err = d.check(ctx, d.history(transactions, round))
	return s, err
}

// measureMemory gives a bound that holds even if no garbage is collected.
func (d database) measureMemory(ctx context.Context, _ *place, round int) (sample, error) {
	l := d.history(transactions, round)
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	_, err := d.check(ctx, l)
	runtime.ReadMemStats(&after)
	return sample{ours: float64(before.HeapInuse + after.TotalAlloc - before.TotalAlloc), floor: float64(before.HeapInuse)}, err
}
