package inject

import (
	"context"
	"io/fs"
	"os"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/fault"
)

// Inventory returns the files and failpoints of a node, from which ops can select.
func (l Lease) Inventory(ctx context.Context, node int) fault.Inventory {
	seen, _ := l.diskNames(node) // the disk remembers temporary files, too
	files := make(map[string]int64)
	for _, name := range seen {
		files[name] = 0
	}
	delete(files, "...")
	var modified time.Time
	fs.WalkDir(os.DirFS(l.Info.Nodes[node].Dir), ".", func(name string, d fs.DirEntry, err error) error {
		if delete(files, name); err != nil {
			return nil
		}
		if info, err := d.Info(); err == nil {
			if info.Mode().IsRegular() {
				files[name] = info.Size()
			}
			if info.ModTime().After(modified) {
				modified = info.ModTime()
			}
		}
		if len(files) > maxFiles {
			modified = time.Now() // any of the skipped files may have just changed
			return fs.SkipAll
		}
		return nil
	})
	points, _ := l.Do(ctx, lease.Op{Kind: lease.FailpointNames, Node: node})
	return fault.Inventory{Files: files, Modified: modified, Failpoints: points.Names}
}

// maxFiles keeps an inventory quick where a store has a file for each key.
const maxFiles = 1000

// Points implements fault.Cluster.Points.
func (l Lease) Points(node int) []string {
	r, _ := l.onDisk(lease.Op{Kind: lease.DiskPoints, Node: node}) // a node without a disk has no points
	return r.Names
}
