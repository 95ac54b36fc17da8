package load

import (
	"os"
	"strconv"
	"strings"
	"time"
)

// MeasureIdle returns a function that says how many of the machine's CPUs have been idle since this call, on average. ok is false if
// that is unknown, as in fake time and on systems other than Linux.
func MeasureIdle() func() (cpus float64, ok bool) {
	began := time.Now()
	before, known := idleTime()
	return func() (float64, bool) {
		now, ok := idleTime()
		return (now - before).Seconds() / time.Since(began).Seconds(), known && ok
	}
}

func idleTime() (_ time.Duration, ok bool) {
	if inBubble() {
		return 0, false
	}
	text, _ := os.ReadFile("/proc/stat")
	return parseIdle(string(text))
}

// parseIdle returns the time for which the CPUs have had nothing to run, from "cpu USER NICE SYSTEM IDLE IOWAIT …". Some sandboxes
// report only zeros.
func parseIdle(stat string) (idle time.Duration, ok bool) {
	const tick = 10 * time.Millisecond // USER_HZ is 100 on all architectures that Go supports
	line, _, _ := strings.Cut(stat, "\n")
	fields := strings.Fields(line)
	if len(fields) < 6 || fields[0] != "cpu" {
		return 0, false
	}
	for _, field := range fields[4:6] {
		ticks, _ := strconv.ParseInt(field, 10, 64)
		idle += time.Duration(ticks) * tick
	}
	return idle, idle > 0
}
