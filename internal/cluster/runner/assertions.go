package runner

import (
	"context"
	"errors"
	"io/fs"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
)

// containerOutput is the SDK's file in a container. Any user can create it, it is not among the node's
// data, and the daemon can read it after an exit.
const containerOutput = "/tmp/.dist-assertions"

// assertions is the feature that collects what a node asserts with Antithesis' SDK.
type assertions struct {
	passive
	node   *Node
	output *antithesis.Output

	mu        sync.Mutex
	container *program.Spec   // the spec of the started container; nil if there is nothing to fetch
	silent    *config.Program // a program that wrote no file in its container; it is not checked again, because that is slow
}

func (a *assertions) prepare(ctx context.Context, s *startup) error {
	if s.program == nil {
		if a.output.Renew(); a.node.Site.Pod == nil {
			s.env = a.output.Env(s.env)
		}
		s.ended = append(s.ended, func(engine.Node) { a.output.ClaimOwn() })
		return nil
	}
	s.options.Assertions = a.begin(ctx, *s.program)
	s.ended = append(s.ended, func(p engine.Node) {
		if a.output.Claim(); p != nil {
			a.spawned(*s.program)
		}
	})
	return nil
}

func (a *assertions) taint() string {
	if !a.output.Broken() {
		return ""
	}
	return "an assertion had failed on it, and the same process would not report that failure again"
}

func (a *assertions) close() { a.output.Close() }

// begin returns the SDK's file for a new process of a program; "" if it gets none.
func (a *assertions) begin(ctx context.Context, spec program.Spec) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	found := a.fetch(ctx)
	a.output.Renew()
	switch site := a.node.Site; {
	case site.Local():
		path := a.output.Path()
		if spec.Program.User != "" {
			a.output.AdmitOthers()
		}
		return path
	case site.Pod != nil:
		return ""
	case found: // a container that starts again has its old files
		a.output.Add(nil, a.inContainer(func(e engine.FileEngine, d engine.Directory) error {
			return e.WriteFile(ctx, d, containerOutput, nil, 0o666)
		}))
	}
	a.container = nil
	return containerOutput
}

// spawned records that a process of spec exists.
func (a *assertions) spawned(spec program.Spec) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.node.Site.Container.IsValid() && spec.Program != a.silent {
		a.container = &spec
	}
}

// update returns the node's output, with all that has been asserted so far.
func (a *assertions) update(ctx context.Context) *antithesis.Output {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.fetch(ctx)
	return a.output
}

// save fetches the assertions from the node's container. It must be called before the container is removed.
func (a *assertions) save(ctx context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.fetch(ctx)
	a.container = nil
}

// fetch reads the file in the node's container, and reports whether there is one. a.mu is held.
func (a *assertions) fetch(ctx context.Context) (found bool) {
	if a.container == nil {
		return false
	}
	var data []byte
	err := a.inContainer(func(e engine.FileEngine, d engine.Directory) (err error) {
		data, err = e.ReadFile(ctx, d, containerOutput)
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		a.container, a.silent = nil, a.container.Program
		return false
	}
	a.output.Add(data, err)
	return err == nil
}

func (a *assertions) inContainer(f func(engine.FileEngine, engine.Directory) error) error {
	dir, err := a.container.Directory()
	if err != nil {
		return err
	}
	return f(a.node.Host.Containers, dir)
}
