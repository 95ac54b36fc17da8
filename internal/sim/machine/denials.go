//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim/job"
)

// This file collects what the kernel has denied to the user's code.

// maxDenials is how many are kept. The last ones are the nearest to a failure.
const maxDenials = 6

type denial struct {
	what  string
	asker string // "node-1 at cache.go:17"
	test  string // see askingTest

	isAfterFailure bool // of that test
}

func newDenial(what, asker string) denial {
	test := askingTest()
	return denial{what, asker, test, slices.ContainsFunc(tests.Failures, func(f job.Failure) bool { return f.Test == test })}
}

// askingTest returns the test that the calling goroutine works for. Each has its own denials, since it has its own verdict.
func askingTest() string {
	if Job.IsSearch() {
		return ""
	}
	return currentTest()
}

var denials []denial

// probes has prefixes of the functions of the standard library, and of common dependencies, that find out what a machine has,
// and do without it.
var probes = []string{
	"net.maxListenerBacklog", "net.(*ipStackCapabilities).probe", "net.initMPTCPavailable", "net.srcAddrs", "syscall.init.0",
	"github.com/hanwen/go-fuse/v2/splice.", "internal/poll.SendFile", "internal/poll.Splice",
	"google.golang.org/protobuf/internal/detrand.",
}

// noteDenial is called on the goroutine that has made the system call.
func noteDenial(host, what string) {
	if has(denials, what) {
		return
	}
	frames := framesOf(ownCallers())
	trap := slices.IndexFunc(frames, func(f stack.Frame) bool { return f.Package() == "syscall" })
	if trap < 0 { // the kernel has asked for itself
		return
	}
	d := newDenial(what, host)
	for _, f := range frames[trap:] {
		if f.IsOwn() || slices.ContainsFunc(probes, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) }) {
			return
		}
		if !f.IsStandard() && f.Package() != "golang.org/x/sys/unix" {
			d.asker += " at " + f.Place()
			break
		}
	}
	denials = append(denials, d)
	if Job.IsSearch() {
		denials = denials[max(len(denials)-maxDenials, 0):]
	}
}

// denied describes the denials so far, after the uses of the runtime that may explain a failure as well.
func denied() []string { return describe(slices.Concat(used, denials)) }

func describe(list []denial) (lines []string) {
	for _, d := range list {
		lines = append(lines, facts.Request(d.what, d.asker))
	}
	return lines
}
