package scope

import (
	"runtime/debug"
	"strconv"
	"testing"
	"unsafe"

	"github.com/distkit/dist/internal/text/lazy"
)

// runnerCall matches the frame at the bottom of a test's goroutine. The runtime marks an argument that may be stale with "?".
var runnerCall = lazy.Regexp(`(?m)^testing\.tRunner\(0x([0-9a-f]+),`)

// RunningTest returns the test or subtest whose function the calling goroutine runs, or nil. Package testing has no way to ask for
// it, but passes it to the goroutine's first function, which keeps it alive.
func RunningTest() *testing.T {
	m := runnerCall().FindSubmatch(debug.Stack())
	if m == nil {
		return nil
	}
	parsed, _ := strconv.ParseUint(string(m[1]), 16, 64)
	address := uintptr(parsed)
	return *(**testing.T)(unsafe.Pointer(&address))
}
