package session

import (
	"fmt"
	"os"
	"testing"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/workdir"
)

// Current is the session of this process.
var Current Session

// Main implements dist.Main. It chooses the role of the test binary: a node never returns from it.
func Main(m interface{ Run() int }) int {
	node.Divert(m)
	if err := Current.LinkSimulator(); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		return 1
	}
	_, bare := m.(*testing.M)
	workdir.Begin(!bare)
	inputs.Begin()
	Current.Begin()
	if err := Current.InstallSimulator(); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		return Current.End(1)
	}
	return Current.End(m.Run())
}
