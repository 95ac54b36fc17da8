//go:build linux && (amd64 || arm64)

package guest

import (
	"github.com/distkit/dist/internal/sim/labeler"
	"github.com/distkit/dist/internal/sim/machine"
)

// nameMessages implements simulated.NameMessages. The diagram is made outside the simulation, but the test's function exists only
// here. So both sides read the trace in the same way, and the other one looks the names up.
func nameMessages(name func([]byte) string) {
	defer machine.Steady()()
	known := make(map[uint64]string)
	messages := labeler.New(func(data []byte) string {
		hash := labeler.Hash(data)
		if _, ok := known[hash]; !ok {
			known[hash] = name(data)
			machine.NoteName(hash, known[hash])
		}
		return known[hash]
	})
	for _, e := range machine.Kernel.Queue.Trace.Effects() {
		messages.Read(e)
	}
}
