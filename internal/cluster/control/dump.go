package control

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

func (e *endpoint) dump(ctx context.Context, quit time.Duration) dump.Dump {
	p := e.node.Current()
	if p == nil {
		return dump.Dump{Node: e.node.Name(), Silent: "has not been started"}
	}
	pending := e.pendingCalls()
	d := Inspect(ctx, e.node.Name(), p, quit)
	if d.Pending = pending; d.Stacks == "" {
		d.Log = engine.Tail(p.Node.LogFile(), dump.LogLines)
	}
	return d
}

// Inspect asks a process of the test binary for its stacks. If there is no answer before ctx is done, and quit is positive,
// Inspect sends SIGQUIT and waits up to quit for the process to print them.
func Inspect(ctx context.Context, node string, p *supervisor.Process, quit time.Duration) dump.Dump {
	d := dump.Dump{Node: node, PID: p.Node.PID()}
	if p.Paused() {
		d.Silent = "was paused by the test and is not responding"
		return d
	}
	if stacks, err := p.Node.Conn().Call(ctx, nodeproto.MethodStacks, nil); err == nil {
		d.Stacks = string(stacks)
		return d
	}
	if !engine.Alive(p.Node) {
		d.Silent = fmt.Sprintf("has exited (%v)", new(p.Node.Exit()))
		return d
	}
	d.Silent = "is not responding"
	f := diagnostics.Failure{Code: diagnostics.NodeHung, PID: d.PID}
	diagnostics.Gather(context.Background(), &f)
	if info := f.Facts.Process; info != nil {
		d.Silent += fmt.Sprintf(" (%s, %d threads, %v of processor time)", info.State, info.Threads, info.CPU)
		if info.Stopped { // a stopped process would not handle SIGQUIT
			return d
		}
	}
	before := engine.LogSize(p.Node.LogFile())
	if quit <= 0 || !p.Quit("ended by SIGQUIT, because it was not responding") {
		return d
	}
	select {
	case <-p.Node.Done():
	case <-time.After(quit): // on a busy machine, the exit may come long after the stacks
	}
	if printed := readFrom(p.Node.LogFile(), before); len(stack.Parse(printed)) > 0 {
		d.Stacks = printed
		d.Silent += "; dist got its stacks by SIGQUIT"
	}
	return d
}

// readFrom returns up to 16 MiB of a file from an offset; "" if it cannot be read.
func readFrom(file string, offset int64) string {
	f, err := os.Open(file)
	if err != nil {
		return ""
	}
	defer f.Close()
	b, _ := io.ReadAll(io.NewSectionReader(f, offset, 16<<20))
	return string(b)
}

const noFunction = "no function is running on it"

// condition says why a node that has been started runs no code; "" if it does.
func (e *endpoint) condition() string {
	p := e.node.Current()
	switch exit := p.Exit(); {
	case exit != nil && exit.Reason != "":
		return exit.Reason
	case exit != nil:
		return "it has ended (" + exit.Status.String() + ")"
	case p.Paused():
		return "paused by the test"
	}
	return ""
}

// whereabouts describes what a node is doing, for the participants that wait for it at a barrier.
func (e *endpoint) whereabouts(ctx context.Context) (where []string, stack string) {
	if state := e.condition(); state != "" {
		return []string{state}, ""
	}
	d := Inspect(ctx, e.node.Name(), e.node.Current(), 0)
	if d.Silent != "" {
		return []string{"it " + d.Silent}, ""
	}
	for _, s := range d.Stuck() {
		where = append(where, s.String())
	}
	if where == nil {
		return []string{noFunction}, ""
	}
	return where, dump.CallStacks(d.Stacks)
}
