//go:build !distsim

package gotest

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// A panic in a goroutine that a client library started kills the test binary. So a separate process runs
// lastWordsScript, which tracks the seeds of the running trials, and prints them if its input is closed while
// trials are still running.
const lastWordsScript = `trap '' INT TERM
while read -r line; do seeds=$line; done
[ -z "$seeds" ] || echo "explore: the test binary died during a search; these trials were running:"
for seed in $seeds; do printf '    DIST_SEED=%s %s\n' "$seed" "$1"; done`

// keepLastWords starts a shell that runs lastWordsScript. command is the command line that reruns a trial, given
// its seed in DIST_SEED. If the shell cannot be started, the returned functions do nothing.
func keepLastWords(command string) (running func(seeds []uint64), stop func()) {
	cmd := exec.Command("/bin/sh", "-c", lastWordsScript, "explore", command)
	cmd.Stdout = os.Stderr
	input, err := cmd.StdinPipe()
	if err != nil || cmd.Start() != nil {
		return func([]uint64) {}, func() {}
	}
	running = func(seeds []uint64) { fmt.Fprintln(input, strings.Trim(fmt.Sprint(seeds), "[]")) }
	return running, func() {
		input.Close()
		cmd.Wait()
	}
}
