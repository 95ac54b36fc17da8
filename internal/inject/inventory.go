package inject

import (
	"context"
	"io/fs"
	"os"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/runtime/cluster"
)

// Inventory returns what a node has that ops can select.
func (l Lease) Inventory(ctx context.Context, node int) fault.Inventory {
	own, ok := l.Lease.(*cluster.Hold)
	if !ok {
		return fault.Inventory{}
	}
	// The disk remembers temporary files, too, but tells only the least deep paths.
	_, seen, _ := own.DiskMatch(node, "/") // which matches nothing
	files := make(map[string]int64)
	for _, name := range seen {
		files[name] = 0
	}
	delete(files, "...")
	fs.WalkDir(os.DirFS(l.Info().Nodes[node].Dir), ".", func(name string, d fs.DirEntry, err error) error {
		if delete(files, name); err == nil && d.Type().IsRegular() {
			if info, err := d.Info(); err == nil {
				files[name] = info.Size()
			}
		}
		if len(files) > maxFiles {
			return fs.SkipAll
		}
		return nil
	})
	return fault.Inventory{Files: files, Failpoints: own.FailpointNames(ctx, node)}
}

// maxFiles keeps an inventory quick where a store has a file for each key.
const maxFiles = 1000
