package runtime

import (
	"context"
	"fmt"
	"os"
	"testing"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/requirement"
)

var theSession session.Session

// EnvDebug names the nodes that are to be debugged, separated by commas.
const EnvDebug = session.EnvDebug

// Load gives the runtime the plan of a package. Generated code calls it, in an
// init: once for the package, and once for its external tests.
func Load(p requirement.Plan) { theSession.Load(p) }

// Main is what dist.Main does.
func Main(m interface{ Run() int }) int {
	node.Divert(m)
	if err := theSession.LinkSimulator(); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		return 1
	}
	_, bare := m.(*testing.M)
	workdir.Begin(!bare)
	inputs.Begin()
	theSession.Begin()
	if err := theSession.InstallSimulator(); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		return theSession.End(1)
	}
	return theSession.End(m.Run())
}

// AwaitSpares returns when the nodes that are being started ahead of time are
// ready, for measurements.
func AwaitSpares(ctx context.Context) error { return theSession.AwaitSpares(ctx) }
