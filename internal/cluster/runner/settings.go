package runner

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/config"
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
		return wrongSettings(err)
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
	if _, err := r.expand(env); err != nil {
		return wrongSettings(err)
	}
	r.env = env
	return nil
}

// expand fills in the templates of some variables, each NAME=value.
func (r *Binary) expand(env []string) (expanded []string, err error) {
	if len(env) == 0 {
		return nil, nil
	}
	x, err := (&config.Program{Name: r.node.Name}).With(nil, env, nil).Expand(r.view())
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(x.Env)) {
		expanded = append(expanded, name+"="+x.Env[name])
	}
	return expanded, nil
}

// wrongSettings does not wrap err, because its diagnosis would blame the configuration.
func wrongSettings(err error) error { return fmt.Errorf("dist.Args or dist.Env is wrong: %v", err) }
