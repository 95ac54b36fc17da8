package nemesis

import (
	"context"
	"errors"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
)

// overlay returns a Strike that adds network or disk ops on top of the active faults. Its Undo
// removes only the ops that it added.
func (s *Scene) overlay(name string, faults private.Holder[*fault.Injector], ops ...fault.Op) Strike {
	in := private.Get(faults).Seeded(s.seeds)
	if s.dryRun {
		s.needs = slices.AppendSeq(s.needs, slices.Chunk(ops, 1))
	}
	var active []fault.Op
	return Strike{
		Name: name,
		Do: func(ctx context.Context) error {
			s.T.Helper()
			for _, op := range ops {
				op.Overlay = true
				a, err := in.Apply(ctx, op)
				if in.IsActive(a.Op.ID) {
					active = append(active, a.Op)
				}
				if err != nil {
					return err // the remaining ops would fail in the same way
				}
			}
			return nil
		},
		Undo: func(ctx context.Context) error {
			s.T.Helper()
			var errs []error
			for _, op := range active {
				_, err := in.Apply(ctx, op.Undo())
				errs = append(errs, err)
			}
			active = nil
			return errors.Join(errs...)
		},
	}
}
