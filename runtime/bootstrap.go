package runtime

import (
	"context"

	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/requirement"
)

// Load adds the plan of a bootstrap to the test binary. A package has one bootstrap for its own
// tests, one for its external tests, and one for each build constraint on their files. All of them
// must call Load before [github.com/distkit/dist.Main] runs.
func Load(p requirement.Plan) { session.Current.Load(p) }

// Func lets tests run fn on nodes, where it is found by its name. The name has to be the same in
// every process of the binary, and different for each function. Func must be called before
// [github.com/distkit/dist.Main] runs. A function that is added twice keeps its first name.
func Func[In, Out any](name string, fn func(context.Context, In) (Out, error)) {
	functions.Func(name, fn)
}
