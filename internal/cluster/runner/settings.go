package runner

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/text/secret"
)

// A setup is what a test has made a node of a program run. It is immutable.
type setup struct {
	as        *program.Spec   // what the node has been restarted as; nil: its own program
	args, env []string        // what the test has added at the node's latest start
	program   *config.Program // the result of both
}

func (s *setup) hasSettings() bool { return len(s.args)+len(s.env) > 0 }

// newSetup returns a setup, or the reason why the node cannot start with it.
func (r *Program) newSetup(as *program.Spec, args, env []string) (*setup, error) {
	spec := r.specAs(as)
	spec.Program = spec.Program.With(args, env, gobuild.IsGo(r.node.Request.Env))
	return &setup{as, args, env, spec.Program}, spec.Check()
}

// resetSetup goes back to the program of the node's group.
func (r *Program) resetSetup() { r.setup.Store(&setup{program: r.own.Program}) }

// Configure implements [Runner].
func (r *Program) Configure(args, env []string) error {
	secret.Learn(env...) // the test may be in another process
	secret.LearnArguments(args...)
	next, err := r.newSetup(r.setup.Load().as, args, env)
	if err != nil {
		return wrongSettings(err)
	}
	r.setup.Store(next)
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
