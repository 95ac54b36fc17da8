package fusefs

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/distkit/dist/internal/cluster/disk/diskproto"
)

// see records that a path below the root has existed, or would have but for a fault.
func (d *Disk) see(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seen[name] = true
}

// survey records the paths in a directory below the root.
func (d *Disk) survey(dir string) {
	fs.WalkDir(os.DirFS(filepath.Join(d.dir, dir)), ".", func(name string, _ fs.DirEntry, _ error) error {
		if name != "." {
			d.see(filepath.Join(dir, name))
		}
		return nil
	})
}

// match is diskproto.MatchAny for all paths that have ever existed.
func (d *Disk) match(pattern string) (ok bool, examples []string) {
	d.survey(".")
	d.mu.Lock()
	names := slices.Collect(maps.Keys(d.seen))
	d.mu.Unlock()
	return diskproto.MatchAny(pattern, names)
}
