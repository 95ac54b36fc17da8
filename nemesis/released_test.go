package nemesis_test

import (
	"context"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/nemesis"
)

// A seed must give the same schedule as in release f3e7fd5, which wrote the golden file.
//
//dist:nodes=5
func TestReleasedSchedule(t *testing.T) {
	c, got := dist.Require(t), ""
	var planned []nemesis.Fault
	for _, f := range []nemesis.Fault{
		nemesis.Kill(nemesis.Minority), nemesis.Pause(nemesis.Majority), nemesis.Halves(), nemesis.Bridge(), nemesis.Ring(),
		nemesis.Isolate(nemesis.Minority), nemesis.Slow(time.Second, time.Millisecond, nemesis.Any),
		nemesis.Together(nemesis.Lossy(0.3, nemesis.Any), nemesis.PowerOff(nemesis.Any), nemesis.Crash(nemesis.Any)),
		nemesis.Together(nemesis.DiskFull(nemesis.Any), nemesis.DiskFail(syscall.EIO, nemesis.Any), nemesis.DiskSlow(time.Second, nemesis.Any)),
	} {
		planned = append(planned, nemesis.FaultFunc(func(s *nemesis.Scene) (nemesis.Strike, error) {
			strike, err := f.Plan(s)
			return nemesis.Strike{Do: func(context.Context) error { got += strike.Name + "\n"; return nil }}, err
		}))
	}
	t.Setenv(nemesis.EnvSeed, "7")
	for _, seed := range []uint64{0, 42} {
		if err := nemesis.Run(t, c, nemesis.Options{Seed: seed, Rounds: 20, Lasting: [2]time.Duration{1, 9}}, planned...); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile("../testdata/released/f3e7fd5/schedule.txt"); got != string(want) {
		t.Errorf("the schedule is\n%s\nwant\n%s\n%v", got, want, err)
	}
}
