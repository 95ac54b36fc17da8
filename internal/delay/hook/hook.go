// Package hook is what a test binary calls at each site of package delay. An overlay adds this file to the user's module, so it may
// import only the standard library, and has to compile as the oldest version of the language.
package hook

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"
)

// Variable holds the orders for one run. Its lines are:
//
//	the file to which the hook appends a line for each arrival that it surveys or delays: SITE ARRIVAL FUNCTION
//	the name of the top-level test during which it does so
//	the prefixes of the names of the user's files, separated by tabs
//	one for each delay, or none for a survey: SITE ROLE ARRIVAL NANOSECONDS
const Variable = "DISTKIT_DELAYS"

// surveyed is how many arrivals at a site a survey looks at. Finding the role of a goroutine takes microseconds.
const surveyed = 256

type visitor struct {
	site uint32
	role uint32
}

type delay struct {
	visitor
	arrival int
}

// These are written only before main.
var (
	isArmed  [1 << 16]bool // by the lower bits of a site
	log      *os.File
	test     string
	prefixes []string
	delays   = map[delay]time.Duration{}
	ended    = make(chan struct{})
)

var (
	mu       sync.Mutex
	hasBegun bool
	left     = map[uint32]int{} // by site: the delays that it has yet to take, or the arrivals that a survey has yet to look at
	arrivals = map[visitor]int{}
)

func init() {
	lines := strings.Split(os.Getenv(Variable), "\n")
	if len(lines) < 3 {
		return
	}
	os.Unsetenv(Variable) // the test may start its own binary again
	var err error
	if log, err = os.OpenFile(lines[0], os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0600); err != nil {
		return // the caller misses the file
	}
	test, prefixes = lines[1], strings.Split(lines[2], "\t")
	for _, line := range lines[3:] {
		var d delay
		var length time.Duration
		fmt.Sscan(line, &d.site, &d.role, &d.arrival, &length)
		delays[d], isArmed[uint16(d.site)] = length, true
		left[d.site]++
	}
	if len(delays) == 0 {
		for i := range isArmed {
			isArmed[i] = true
		}
	}
}

// Begin is called at the start of each test function, and its result after the last cleanup. That ends all delays.
func Begin(name string) (end func()) {
	mu.Lock()
	defer mu.Unlock()
	if name != test || hasBegun {
		return func() {}
	}
	hasBegun = true
	return func() { close(ended) }
}

// At is a site. Unless it is armed, it does not synchronize, and so hides no data race.
func At(site uint32) {
	if isArmed[uint16(site)] {
		arrive(site)
	}
}

func arrive(site uint32) {
	if !isWanted(site) {
		return
	}
	function := outermostFunction()
	arrival, length := count(visitor{site, Role(function)})
	isListed := len(delays) == 0 && (arrival <= 8 || arrival&(arrival-1) == 0)
	if length == 0 && !isListed || isInBubble() {
		return
	}
	fmt.Fprintln(log, site, arrival, function)
	if length > 0 {
		timer := time.NewTimer(length)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-ended:
		}
	}
}

func isWanted(site uint32) bool {
	select {
	case <-ended:
		return false
	default:
	}
	mu.Lock()
	defer mu.Unlock()
	if len(delays) == 0 {
		return hasBegun && left[site] > -surveyed
	}
	return hasBegun && left[site] > 0
}

// count returns the number of an arrival, from 1, and the length of its delay, which is usually 0.
func count(v visitor) (arrival int, length time.Duration) {
	mu.Lock()
	defer mu.Unlock()
	arrivals[v]++
	if length = delays[delay{v, arrivals[v]}]; length > 0 || len(delays) == 0 {
		left[v.site]--
	}
	return arrivals[v], length
}

// Role returns the number for the goroutines whose outermost function in the user's code has a name.
func Role(function string) uint32 { return crc32.ChecksumIEEE([]byte(function)) }

func outermostFunction() (name string) {
	var callers [256]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(4, callers[:])])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		for _, prefix := range prefixes {
			if strings.HasPrefix(f.File, prefix) {
				name = f.Function
			}
		}
	}
	return name
}

// isInBubble reports whether the goroutine runs under testing/synctest, where a sleep would move the test's clock.
func isInBubble() bool {
	var trace [128]byte
	header := bytes.SplitN(trace[:runtime.Stack(trace[:], false)], []byte("\n"), 2)[0]
	return bytes.Contains(header, []byte("synctest"))
}
