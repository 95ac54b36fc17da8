//go:build distsim

package node

import (
	"slices"
	"strconv"
	_ "unsafe" // for go:linkname

	"github.com/distkit/dist/internal/failure/stack"
)

// This file has the functions of goroutines_real.go. Full dumps would be a large part of the cost of a small trial.

// These exist only in the edited runtime, and are documented there: see internal/sim/toolchain/toolexec/added.

//go:linkname printOutline runtime.simOutline
//go:noescape
func printOutline(buffer []byte, id uint64) (length int)

//go:linkname noteWillClose runtime.simWillClose
func noteWillClose(c <-chan struct{})

// outline can omit the frame of signal.Notify that isBusy looks for, since that waits for no thread here.
func outline() []stack.Goroutine { return outlineWith(0) }

// outlineWith is outline, but has the frames of one goroutine.
func outlineWith(id uint64) []stack.Goroutine {
	for size := 4 << 10; ; size *= 8 {
		buffer := make([]byte, size)
		if n := printOutline(buffer, id); n < size {
			return stack.Parse(string(buffer[:n]))
		}
	}
}

func findGoroutine(id string) (stack.Goroutine, bool) {
	number, _ := strconv.ParseUint(id, 10, 64)
	all := outlineWith(number)
	if i := slices.IndexFunc(all, func(g stack.Goroutine) bool { return g.ID == id }); i >= 0 {
		return all[i], true
	}
	return stack.Goroutine{}, false
}

func willClose(c <-chan struct{}) <-chan struct{} {
	noteWillClose(c)
	return c
}
