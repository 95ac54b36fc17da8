package program

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
)

// Refresh rewrites those of a program's files whose templates give another text than they did with an earlier view. It leaves
// alone the lines that the test or the program has changed.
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
		has, err := files.ReadFile(ctx, dir, name)
		if errors.Is(err, fs.ErrNotExist) { // the test or the program has removed it
			continue
		} else if err != nil {
			return fmt.Errorf("read %s, to give it the new addresses: %w", name, err)
		}
		merged := merge(string(has), before.Files[name], now.Files[name])
		if merged == string(has) {
			continue
		}
		if err := files.WriteFile(ctx, dir, name, []byte(merged), 0o600); err != nil {
			return fmt.Errorf("write the new addresses into %s: %w", name, err)
		}
	}
	return nil
}

// merge applies to a text the change from before to now. Servers such as Redis Sentinel rewrite their configuration, but keep most
// of its lines.
func merge(text, before, now string) string {
	if text == before {
		return now
	}
	oldLines, newLines := strings.Split(before, "\n"), strings.Split(now, "\n")
	if len(oldLines) != len(newLines) { // then it is not known which line replaces which
		return text
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if at := slices.Index(oldLines, line); at >= 0 {
			lines[i] = newLines[at]
		}
	}
	return strings.Join(lines, "\n")
}
