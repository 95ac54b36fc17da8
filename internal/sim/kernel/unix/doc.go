// Package unix has the constants and structs of Linux that the simulator uses, under the names that golang.org/x/sys/unix gives them.
//
// distkit simulate links the simulator into the tests of other modules. Those keep their own version of x/sys, or have none, and
// may be offline. So the simulator imports only the standard library, and the files z*.go are generated from x/sys:
//
//	go test ./internal/sim/kernel/unix -update
package unix
