//go:build !distsim

package node

import "github.com/distkit/dist/internal/failure/stack"

// outline returns the goroutines of the node, for a caller that can do without their frames. A simulation leaves those out.
func outline() []stack.Goroutine { return stack.Goroutines() }

// findGoroutine is [stack.Find].
func findGoroutine(id string) (stack.Goroutine, bool) { return stack.Find(id) }

// willClose tells a simulation that whoever waits for a channel has not leaked. It returns the channel.
func willClose(c <-chan struct{}) <-chan struct{} { return c }
