package runner

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault/preempt"
)

// preemption holds the Board of a node, which is created for the node's first instrumented process.
type preemption struct {
	board atomic.Pointer[preempt.Board]
}

// begin adds to env the variable that enables preemption in a node's next process. p is nil for the test binary.
func (pr *preemption) begin(n *Node, p *config.Program, x *program.Executable, env []string) (_ []string, err error) {
	board := pr.board.Load()
	if board == nil && !n.Request.MayHaveSites(p) {
		return env, nil
	}
	root, err := n.Host.Engine.Root()
	if board == nil && err == nil {
		board, err = preempt.NewBoard(root, p != nil && p.User != "")
		pr.board.Store(board)
	}
	variable := ""
	if err == nil {
		variable, err = board.Begin(x.Path)
	}
	if err != nil {
		return nil, clustererr.Prepare("prepare "+n.Name+" for preemptions", root, err)
	}
	if env == nil {
		env = os.Environ()
	}
	return append(slices.Clip(env), variable), nil
}

// get returns the Board of a node, or why it has none.
func (pr *preemption) get(n *Node) (*preempt.Board, error) {
	if board := pr.board.Load(); board != nil {
		return board, nil
	}
	if n.Request.MayHaveSites(n.Group.Program) {
		return nil, errors.New("the node has not been started")
	}
	section := "cluster"
	if p := n.Group.Program; p != nil {
		section = "program." + p.Name
	}
	return nil, fmt.Errorf(`%w: add instrument = ["./..."] to [%s] of distributed.toml`, preempt.ErrNotInstrumented, section)
}
