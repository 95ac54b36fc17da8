package standby

import (
	"bytes"
	"io"
	"os"
	"sync"
)

// Strict reports whether anything that cannot wait through this package has to end with its lease. That is so if standby is
// enabled, and the binary links a leak checker. The first call may take milliseconds.
func Strict() bool {
	mu.Lock()
	enabled := timer != nil
	mu.Unlock()
	return enabled && linksChecker()
}

// linksChecker searches the executable's table of function names, which survives stripping. A test
// binary's build information does not list its modules.
var linksChecker = sync.OnceValue(func() bool {
	name, err := os.Executable()
	if err != nil {
		return false
	}
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	// The names are split in two, because otherwise every binary would contain them.
	return contains(f, append([]byte("go.uber.org/goleak."), "Verify"...), append([]byte("/leaktest."), "Check"...))
})

const chunk = 256 << 10

// contains reports whether r contains any of the texts, each of at most 64 bytes.
func contains(r io.ReaderAt, texts ...[]byte) bool {
	buf := make([]byte, chunk+64)
	for at := int64(0); ; at += chunk {
		n, err := r.ReadAt(buf, at)
		for _, text := range texts {
			if bytes.Contains(buf[:n], text) {
				return true
			}
		}
		if err != nil {
			return false
		}
	}
}
