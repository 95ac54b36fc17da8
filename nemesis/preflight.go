package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

// A builtin is a fault defined by this package. Unlike a custom fault, it can be planned in a dry
// run without side effects.
type builtin func(s *Scene) (Strike, error)

// Plan implements Fault.
func (f builtin) Plan(s *Scene) (Strike, error) { return f(s) }

// A choiceError means that the other faults of a round left too few nodes for a fault. Another
// random choice may leave enough.
type choiceError struct{ error }

// maxDraws is how many times a fault is planned before its choiceError is returned.
const maxDraws = 200

// plan plans a fault in a copy of an empty scene, and draws again if too few nodes were left.
func plan(f Fault, empty Scene) (s *Scene, strike Strike, err error) {
	_, ours := f.(builtin)
	for range maxDraws {
		s = new(empty)
		if strike, err = f.Plan(s); !ours || !errors.As(err, new(choiceError)) {
			break
		}
	}
	return s, strike, err
}

// preflight returns an error if any fault cannot work on the cluster, so that the verdict does not
// depend on whether the seed selects that fault.
func (s *schedule) preflight(ctx context.Context) error {
	dry := Scene{T: s.t, Context: ctx, Cluster: s.c, Rand: rand.New(rand.NewPCG(0, 0)), dryRun: true}
	dry.members()
	for _, f := range s.faults { // if any fault does damage, every round may follow a round with damage
		if _, ours := f.(builtin); ours && !dry.permanent {
			scene, _, _ := plan(f, dry)
			dry.permanent = scene.permanent
		}
	}
	for _, f := range s.faults {
		if _, ours := f.(builtin); !ours {
			continue
		}
		scene, _, err := plan(f, dry)
		if err != nil {
			return err
		}
		for _, alternatives := range scene.needs {
			for _, op := range alternatives {
				if err = private.Get(s.c).Check(ctx, op); err == nil {
					break
				}
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// skips reports whether f must be left out because this is a dry run and f is a custom fault.
func (s *Scene) skips(f Fault) bool {
	_, ours := f.(builtin)
	s.blind = s.blind || s.dryRun && !ours
	return s.dryRun && !ours
}

// choose calls v to select targets. A dry run does not call a custom Victims function, and returns
// no targets for it. ops are the operations that will be applied to each target.
func (s *Scene) choose(v Victims, ops ...fault.Op) ([]*dist.Node, error) {
	if !s.dryRun {
		nodes, err := v(s)
		kind := "network"
		if len(ops) > 0 {
			kind = ops[0].Kind
		}
		s.targets = append(s.targets, targets{kind, nodes})
		return nodes, err
	}
	random := slices.ContainsFunc([]Victims{Any, Minority, Majority, All}, func(ours Victims) bool {
		return reflect.ValueOf(ours).Pointer() == reflect.ValueOf(v).Pointer()
	})
	candidates := s.Cluster.Nodes()
	if random {
		candidates = s.members()
	}
	for _, op := range ops {
		var each []fault.Op
		for _, n := range candidates {
			op.Nodes = []string{n.Name()}
			each = append(each, op)
		}
		if random { // any candidate may be chosen
			s.needs = slices.AppendSeq(s.needs, slices.Chunk(each, 1))
		} else {
			s.needs = append(s.needs, each)
		}
	}
	if !random {
		return nil, nil
	}
	return v(s)
}
