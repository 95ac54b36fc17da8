package explore

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// A goroutine that a client library has started can panic, and then takes the test binary with it. So
// another process keeps the seeds of the running trials, and prints them if its input ends before they do.
const lastWordsScript = `trap '' INT TERM
while read -r line; do seeds=$line; done
[ -z "$seeds" ] || echo "explore: the test binary died during a search; these trials were running:"
for seed in $seeds; do printf '    DIST_SEED=%s %s\n' "$seed" "$1"; done`

// keepLastWords starts that process. command runs the trial whose seed is in the environment. Without a
// shell, the functions do nothing.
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
