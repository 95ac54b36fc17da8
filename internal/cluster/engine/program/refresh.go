package program

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
)

// Refresh rewrites those of a program's files whose templates give another text than they did with an earlier view. It leaves
// alone a file that the test or the program has changed.
func Refresh(ctx context.Context, e engine.Engine, s Spec, earlier config.View) error {
	now, err := s.expandAll(s.Program)
	if err != nil {
		return err
	}
	dir, err := s.Directory()
	if err != nil {
		return err
	}
	s.View = earlier
	before, err := s.expandAll(s.Program)
	if err != nil {
		return err
	}
	files, ok := e.(engine.FileEngine)
	if !ok {
		return errors.New("the node's engine gives no access to files")
	}
	for _, name := range slices.Sorted(maps.Keys(now.Files)) {
		if now.Files[name] == before.Files[name] {
			continue
		}
		if has, _ := files.ReadFile(ctx, dir, name); string(has) != before.Files[name] {
			continue
		}
		if err := files.WriteFile(ctx, dir, name, []byte(now.Files[name]), 0o600); err != nil {
			return fmt.Errorf("write the new addresses into %s: %w", name, err)
		}
	}
	return nil
}
