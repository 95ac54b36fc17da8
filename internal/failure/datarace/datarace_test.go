package datarace

import (
	"slices"
	"strings"
	"testing"
)

const report = `==================
WARNING: DATA RACE
Write at 0x00c000012345 by goroutine 8:
  runtime.mapassign_fast64()
      /go/src/internal/runtime/maps/runtime_fast64.go:196 +0x0
  example.com/kv.(*Store).Put()
      /src/kv/store.go:30 +0x4a
  example.com/kv.TestPut.func1()
      /src/kv/store_test.go:12 +0x1
  example.com/kv.TestPut.gowrap1()
      /src/kv/store_test.go:13 +0x1

Previous atomic read at 0x00c000012345 by main goroutine:
  example.com/kv.(*Store).Get()
      /src/kv/store.go:20 +0x2
  main.main()
      _testmain.go:45 +0x3

Goroutine 8 (running) created at:
  sync.(*WaitGroup).Go()
      /go/src/sync/waitgroup.go:238 +0x72
  example.com/kv.TestPut()
      /src/kv/store_test.go:11 +0x10a
==================
`

func TestString(t *testing.T) {
	const want = `store.go:20: data race with store.go:30
write at store.go:30, in kv.(*Store).Put, through runtime.mapassign_fast64, called from store_test.go:12
  by the goroutine started at store_test.go:11
previous atomic read at store.go:20, in kv.(*Store).Get`
	if all := Parse("a log\n" + report); len(all) != 1 || all[0].String() != want || all[0].IsOfSimulator() {
		t.Errorf("got %q", all)
	}
	for n := range len(report) {
		for _, r := range Parse(report[:n]) {
			if !strings.Contains(r.String(), "data race") {
				t.Errorf("cut after %d bytes: %s", n, r)
			}
		}
	}
}

func TestOwners(t *testing.T) {
	var tests []string
	for _, r := range Parse(report + "a log\n" + report + report + owner + "TestA/b\n" + report + owner + "TestC\n" + report) {
		tests = append(tests, r.Test)
	}
	if want := []string{"", "TestA/b", "TestA/b", "TestC", ""}; !slices.Equal(tests, want) {
		t.Errorf("got %q, want %q", tests, want)
	}
}

func TestAccessOfSimulator(t *testing.T) {
	const original = "  example.com/kv.(*Store).Get()\n      /src/kv/store.go:20 +0x2\n"
	for frame, want := range map[string]bool{
		"  github.com/distkit/dist/internal/sim/kernel.(*Process).Call()\n      /dist/internal/sim/kernel/table.go:1 +0x2\n": true,
		"  internal/poll.(*FD).simIsLog()\n      /go/src/internal/poll/sim.go:1 +0x2\n":                                      true,
		"  github.com/distkit/dist/workload.Register()\n      /dist/workload/register.go:1 +0x2\n":                           false,
		"  example.com/kv/internal/sim/kernel.simulate()\n      /src/kv/internal/sim/kernel/sim.go:1 +0x2\n":                 false,
	} {
		if got := Parse(strings.Replace(report, original, frame+original, 1))[0].IsOfSimulator(); got != want {
			t.Errorf("got %t for\n%s", got, frame)
		}
	}
}

func TestOmit(t *testing.T) {
	lines := strings.Split("  before\n"+report+owner+"TestA\n"+rule+"\nafter", "\n")
	if got, want := Omit(lines), []string{"  before", "… a report of the race detector, which the replay shows", rule, "after"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
