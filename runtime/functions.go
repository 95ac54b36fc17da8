package runtime

import (
	"context"

	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/manager"
)

// A Function is an entry of the table: what a node can be asked to run. Its field Name is the
// same in all processes of one binary.
type Function = functions.Function

// Func enters a function under a name. Generated code calls it, in an init; a
// function that is entered already keeps its first name.
func Func[In, Out any](name string, fn func(context.Context, In) (Out, error)) {
	functions.Func(name, fn)
}

// Register enters a function under the name of its symbol. It panics if fn is
// not a package-level function.
func Register[In, Out any](fn func(context.Context, In) (Out, error)) { functions.Register(fn) }

// RegisterErrors has errors.Is find errors that functions return on nodes.
func RegisterErrors(errs ...error) { wire.Carry(errs...) }

// Lookup finds the entry of a function that is to be called. Its error is a
// *diagnostics.Diagnosis.
func Lookup[In, Out any](fn func(context.Context, In) (Out, error)) (*Function, error) {
	return functions.Lookup(fn)
}

// ShortName is a function's name without the path of its package.
func ShortName(symbol string) string { return stack.ShortName(symbol) }

// Outcomes of a call, see package dist.
type (
	RemoteError = wire.RemoteError
	PanicError  = wire.PanicError
)

// Call runs a function of the table on a node.
func Call[In, Out any](ctx context.Context, n *manager.Node, f *Function, in In) (Out, error) {
	return call.One[In, Out](ctx, n, f, in)
}

// CallAll runs a function of the table on several nodes at once.
func CallAll[In, Out any](ctx context.Context, nodes []*manager.Node, f *Function, in In) ([]Out, error) {
	return call.All[In, Out](ctx, nodes, f, in)
}
