//go:build linux && (amd64 || arm64)

package machine

import (
	"bytes"
	"runtime/coverage"

	"github.com/distkit/dist/internal/sim/job"
)

// readCoverage returns nil for a binary that was built without -cover. All processes share the counters, so those of a killed node
// are not lost.
func readCoverage() *job.Coverage {
	var meta, counters bytes.Buffer
	if coverage.WriteMeta(&meta) != nil || coverage.WriteCounters(&counters) != nil {
		return nil
	}
	return &job.Coverage{Meta: meta.Bytes(), Counters: counters.Bytes()}
}
