//go:build linux && (amd64 || arm64)

package machine

import (
	"bytes"

	"github.com/distkit/dist/internal/failure/datarace"
)

// This file keeps the simulator apart from Go's race detector.

// InKernel is the way into the kernel for package guest. The race detector sees nothing of f, as in a system call, so that must not
// call the user's code or start a goroutine. Code that only reads the kernel need not use it: the detector knows of no write there.
func InKernel(f func()) {
	defer enter()()
	f()
}

// enter is InKernel for the exported functions of this package. It returns the way out. The detector would see its call, but
// not its return.
//
//go:norace
func enter() (leave func()) {
	hide()
	return show
}

// races has the reports so far.
var races []datarace.Report

// noteRaces looks at what the runtime has printed for a process.
func (b *body) noteRaces(output []byte) {
	if !hasDetector() || !bytes.Contains(output, []byte(datarace.Banner)) {
		return
	}
	for _, r := range datarace.Parse(string(output)) {
		if r.IsOfSimulator() {
			Refuse("the race detector has seen a memory access by the simulator, which is a bug in dist, not in the test: please report it\n" + r.String())
		}
		if !b.isTest() {
			r.Node = b.process.Host.Net.Name
		}
		races = append(races, r)
	}
	if isRunningOn && crashedAt == 0 {
		crashedAt = now() + 1
	}
}
