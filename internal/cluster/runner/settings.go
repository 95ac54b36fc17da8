package runner

import (
	"errors"
	"fmt"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/text/secret"
)

// added is what a test has added to the configuration of a node, at its latest start.
type added struct{ args, env []string }

// Configure implements [Runner].
func (r *Program) Configure(args, env []string) error {
	if len(args)+len(env) == 0 {
		r.added.Store(nil)
		return nil
	}
	secret.Learn(env...) // the test may be in another process
	secret.LearnArguments(args...)
	spec := r.base()
	spec.Program = spec.Program.With(args, env, gobuild.IsGo(r.node.Request.Env))
	if err := spec.Check(); err != nil {
		return fmt.Errorf("a template in dist.Args or dist.Env is wrong: %v", err) // not %w: its diagnosis would blame the configuration
	}
	r.added.Store(&added{args, env})
	return nil
}

// Configure implements [Runner].
func (r *Binary) Configure(args, env []string) error {
	switch {
	case r.node.Group.Embedded && len(args)+len(env) > 0:
		return errors.New("an embedded node has no arguments or variables of its own: set what it needs in the closure of Embed")
	case len(args) > 0:
		return errors.New("a node of the test binary has no arguments: pass a value to dist.Serve while the node is down")
	}
	r.env = env
	return nil
}
