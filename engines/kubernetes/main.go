// Command kubernetes starts the nodes of tests in pods. dist starts it when a test needs it, see
// package [github.com/distkit/dist/runtime/engine/plugin].
//
// It makes a pod, attaches to its first process, a shell, and sends the test binary there, which takes the
// shell's place and is an agent from then on: package [github.com/distkit/dist/runtime/engine/away].
// All that a pod needs is the right to make, see, attach to and delete pods in one namespace.
//
// A pod ends with its stream, and at the latest at its deadline (activeDeadlineSeconds). Nobody can
// see from here whether the run of another machine lives. So only pods that are past their deadline
// are removed for others.
package main

import (
	"syscall"

	"github.com/distkit/dist/runtime/engine/plugin"
)

func main() {
	plugin.Main("kubernetes", open)
	syscall.ForkLock.Lock() // or a request that has timed out would start the next plugin
	killPlugins()
}
