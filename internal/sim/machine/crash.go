//go:build linux && (amd64 || arm64)

package machine

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
)

// This file turns the end of the test's process into a failure of the search's trial that is running. Only that process knows the
// steps so far, so it has to outlive its crash.

// OnCrash may be set by the test's process. A goroutine that would end that process with an error calls it instead, with the reason
// and its stack, and then never runs again.
var OnCrash func(crash string)

// survive is called by a goroutine that is about to end the test's process. It returns only if nobody has set OnCrash.
func (b *body) survive(status int) {
	if OnCrash == nil {
		return
	}
	b.flush()
	crash := crashOfTest()
	if status != crashStatus || crash == "" {
		lines := strings.Split(strings.TrimSpace(string(testLog.Tail(1<<10))), "\n")
		crash = fmt.Sprintf("exit status %d, after the line: %s\n\n%s", status, lines[len(lines)-1], stack.Trim(string(debug.Stack())))
	}
	OnCrash(crash)
	select {}
}

// crashStatus is the exit status of a Go program after a panic or a fatal error.
const crashStatus = 2

// crashOfTest returns the last fatal error or panic of the test's process, with the first stack; "" if there is none.
// The stacks of the other goroutines would push it out of the log's tail.
func crashOfTest() string {
	const longestDump = 16 << 20
	lines := strings.Split(string(testLog.Tail(longestDump)), "\n")
	for i, line := range slices.Backward(lines) {
		if !stack.IsPanic(line) {
			continue
		}
		dump := strings.Join(lines[i:], "\n")
		if goroutines := stack.Parse(dump); len(goroutines) > 0 {
			reason, _, _ := strings.Cut(dump, goroutines[0].Lines[0])
			return reason + goroutines[0].String()
		}
	}
	return ""
}
