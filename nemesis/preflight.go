package nemesis

import (
	"context"
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/private"
)

// A builtin is a fault of this package. Unlike a fault of the test's, it can be planned for a
// dry run without anybody noticing.
type builtin func(s *Scene) (Strike, error)

// Plan implements Fault.
func (f builtin) Plan(s *Scene) (Strike, error) { return f(s) }

// A choiceError says that the faults of a round have left too few nodes for one of them.
// Another draw may leave enough.
type choiceError struct{ error }

// maxDraws is how often a fault is planned before its choiceError counts.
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

// preflight returns why some fault cannot work on the cluster, so that the verdict does not
// depend on whether the seed draws it.
func (s *schedule) preflight(ctx context.Context) error {
	dry := Scene{T: s.t, Context: ctx, Cluster: s.c, Rand: rand.New(rand.NewPCG(0, 0)), dryRun: true}
	dry.members()
	for _, f := range s.faults { // any round may come after one with damage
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

// skips reports whether the plan is a dry run that has to leave out a fault, which is the test's own.
func (s *Scene) skips(f Fault) bool {
	_, ours := f.(builtin)
	s.blind = s.blind || s.dryRun && !ours
	return s.dryRun && !ours
}

// choose calls v. A dry run calls no function of the test's, and chooses nobody in its place.
// ops are what is going to be done to each of the nodes.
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
		if random { // any of them may be drawn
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
