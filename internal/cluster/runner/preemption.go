package runner

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/preempt"
)

// preemption is the feature that parks a node's goroutines. Its Board is created for the node's first instrumented process.
type preemption struct {
	passive
	node  *Node
	board atomic.Pointer[preempt.Board]
}

func (pr *preemption) prepare(_ context.Context, s *startup) error {
	var p *config.Program
	if s.program != nil {
		p = s.program.Program
	}
	n, board := pr.node, pr.board.Load()
	if s.executable == nil || board == nil && !n.Request.MayHaveSites(p) {
		return nil
	}
	root, err := n.Host.Engine.Root()
	if board == nil && err == nil {
		board, err = preempt.NewBoard(root, p != nil && p.User != "")
		pr.board.Store(board)
	}
	variable := ""
	if err == nil {
		variable, err = board.Begin(s.executable.Path)
	}
	if err != nil {
		return clustererr.Prepare("prepare "+n.Name+" for preemptions", root, err)
	}
	if s.env == nil {
		s.env = os.Environ()
	}
	s.env = append(slices.Clip(s.env), variable)
	return nil
}

func (pr *preemption) stopping() (done func()) { return pr.board.Load().Stopping() }

func (pr *preemption) close() { pr.board.Load().Close() }

func (pr *preemption) do(ctx context.Context, _ *supervisor.Supervisor, op lease.Op, r *lease.Reply) (_ bool, err error) {
	f, board := op.Fault, pr.board.Load()
	request := preempt.Request{
		ID: f.ID, Sites: f.Sites, Fraction: f.Args.Fraction, Rare: f.Args.Rare, Limit: f.Args.Goroutines, Window: f.Args.Window, Seed: f.Seed,
	}
	switch {
	case f.Kind != fault.Preempt && f.Kind != fault.Release:
		return false, nil
	case board == nil:
		err = pr.whyNoBoard()
	case op.Kind == lease.Check:
		err = board.Check(request)
	case f.Kind == fault.Release:
		board.Release(f.Undoes)
	default:
		r.Parked, err = board.Park(ctx, request)
	}
	return true, err
}

func (pr *preemption) whyNoBoard() error {
	n := pr.node
	if n.Request.MayHaveSites(n.Group.Program) {
		return errors.New("the node has not been started")
	}
	section := "cluster"
	if p := n.Group.Program; p != nil {
		section = "program." + p.Name
	}
	return fmt.Errorf(`%w: add instrument = ["./..."] to [%s] of distributed.toml`, preempt.ErrNotInstrumented, section)
}
