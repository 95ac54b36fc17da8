package dist

import (
	"context"
	"iter"
	"testing"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/runtime"
)

// Local is a node as seen by the functions that run on it. [Self] returns it. Its methods are:
//
//	Name() string                   // "node-1" for index 0
//	Index() int                     // the node's index in its group
//	Size() int                      // the number of nodes in its group
//	Names() []string                // their names, by index
//	Group(name string) *LocalGroup  // the Size, Names, Addrs and URL of any group
//	Dir() string                    // a data directory that survives restarts
//	Context() context.Context       // lasts until the test ends, unlike the ctx of a call
//	Cleanup(f func())               // runs f when the test ends or the node is stopped
//	Addr(port string) string        // the address that others dial
//	Addrs(port string) []string     // that address for each node in its group
//	ListenAddr(port string) string  // the address to bind
//	Listen(port string) (net.Listener, error)
//	ListenPacket(port string) (net.PacketConn, error)
//	Barrier(ctx context.Context, name string) error
//
// For their full documentation, see [runtime.Local] or run
//
//	go doc -all github.com/distkit/dist/runtime.Local
type Local = runtime.Local

// Self returns the node that a function runs on. ctx must be the context that
// the function was given, or a context derived from it. With any other context
// Self panics and says so.
func Self(ctx context.Context) *Local { return (*Local)(node.Self(ctx)) }

// T returns a testing.TB for a function that runs on a node, for use with test helpers such as
// testify's require. ctx must be the context passed to the function, or one derived from it.
//
//	func spec(ctx context.Context, want int) (struct{}, error) {
//		t := dist.T(ctx)
//		require.Equal(t, want, cache.Len())
//		return struct{}{}, nil
//	}
//
// Messages appear in the test log immediately, with the node's name, file and line. Error fails the
// test. Fatal, FailNow and a failed [runtime.Local.Barrier] also end the function, and the call
// returns an error that says where. Cleanup and Context are those of [Self]: they last until the
// test ends, not just until the function returns. So do the effects of Setenv, Chdir and TempDir. A
// node cannot skip the test: Skip fails it.
func T(ctx context.Context) testing.TB { return node.T(ctx) }

// Emit sends a value from a function on a node to the test, which reads it by [Events]. Values of one
// goroutine arrive in their order. If 1,024 values of this type are waiting to be read, Emit blocks until the test reads
// one, or until ctx ends. ctx must be the context that the function was given, or a context derived from it. T is restricted
// as the results of [Call] are.
func Emit[T any](ctx context.Context, v T) error { return node.Emit(ctx, v) }

// Events returns the values of type T that functions on a node emit, also those from before the
// call. Each value is returned once.
//
//	for e := range dist.Events[Elected](ctx, n) {
//		...
//	}
//
// A function that returns does not end the loop: another one may emit more. When ctx, the test or the
// node's process has ended, the loop still returns the values that are there, and ends. So to collect
// all values that one function emits, cancel ctx when that function has returned:
//
//	seen, over := context.WithCancel(ctx)
//	go func() {
//		defer over()
//		_, err = dist.CallAll(ctx, c, elect, struct{}{})
//	}()
//	for e := range dist.Events[Elected](seen, n) {
//		...
//	}
func Events[T any](ctx context.Context, n *Node) iter.Seq[T] { return call.Events[T](ctx, n.node) }
