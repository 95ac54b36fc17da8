package simulation

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// These are large enough to be swapped by moving their pages. There is one for each section of variables.
var (
	zeroNumbers   [largeLength]int
	presetNumbers = [largeLength]int{presetIndex: 7}
	zeroPointers  [largeLength]*[4]int
	presetRecords = [largeLength / 2]struct {
		sync.Mutex
		value *[4]int
	}{presetIndex / 2: {value: &[4]int{7}}}
)

const (
	largeLength = 1 << 17
	largeStride = 64
	presetIndex = largeLength/2 + 2 // between two strides
)

var litter []byte

// fillLarge gives the variables a value, on each of their pages.
func fillLarge(_ context.Context, value int) (struct{}, error) {
	for i := 0; i < largeLength; i += largeStride {
		zeroNumbers[i] = value
		presetNumbers[i] = value
		zeroPointers[i] = &[4]int{value}
		presetRecords[i/2].value = &[4]int{value}
	}
	return struct{}{}, nil
}

func checkLarge(_ context.Context, want int) (struct{}, error) {
	valueAt := func(p *[4]int) int {
		if p == nil {
			return 0
		}
		return p[0]
	}
	if presetNumbers[presetIndex] != 7 || valueAt(presetRecords[presetIndex/2].value) != 7 {
		return struct{}{}, fmt.Errorf("process %d has lost the initial values", os.Getpid())
	}
	for i := 0; i < largeLength; i += largeStride {
		got := [...]int{zeroNumbers[i], presetNumbers[i], valueAt(zeroPointers[i]), valueAt(presetRecords[i/2].value)}
		if got != [...]int{want, want, want, want} {
			return struct{}{}, fmt.Errorf("process %d has %v at index %d, want %d", os.Getpid(), got, i, want)
		}
	}
	return struct{}{}, nil
}

// awaitLargeLock waits for a mutex that has the same address in all processes.
func awaitLargeLock(_ context.Context, d time.Duration) (struct{}, error) {
	record := &presetRecords[presetIndex/2]
	record.Lock()
	time.AfterFunc(d, record.Unlock)
	record.Lock()
	defer record.Unlock()
	return struct{}{}, nil
}

//dist:nodes=3 simulate
func TestLargeVariables(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		ctx := t.Context()
		succeeds := func(_ struct{}, err error) {
			t.Helper()
			if err != nil {
				t.Error(err)
			}
		}
		check := func(values ...int) {
			t.Helper()
			for i, want := range values {
				succeeds(dist.Call(ctx, c.Node(i), checkLarge, want))
			}
		}
		succeeds(dist.Call(ctx, c.Node(0), fillLarge, 1))
		check(1, 0, 0)
		succeeds(dist.Call(ctx, c.Node(1), fillLarge, 2))
		succeeds(fillLarge(ctx, 3))
		check(1, 2, 0)

		// The collector runs, and whatever it frees of this size is cleared and used again.
		for range 3 << 20 {
			litter = make([]byte, 32)
		}
		check(1, 2, 0)

		var wg sync.WaitGroup
		wg.Go(func() { succeeds(dist.Call(ctx, c.Node(0), awaitLargeLock, time.Second)) })
		time.Sleep(100 * time.Millisecond)
		succeeds(dist.Call(ctx, c.Node(1), awaitLargeLock, time.Millisecond))
		wg.Wait()

		c.Node(1).Kill()
		c.Node(1).Restart(ctx)
		check(1, 0, 0)
		succeeds(checkLarge(ctx, 3))
	})
}
