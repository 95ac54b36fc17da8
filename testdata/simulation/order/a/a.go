// Package a is initialized before package b, unless instrumentation makes it wait for the hook, or for package z.
package a

import "github.com/distkit/dist/testdata/simulation/order/z"

func init() {
	close(make(chan int))
	z.Note("a")
}
