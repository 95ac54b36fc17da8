package disk

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/disk/volume"
)

// maxExamples is how many names are shown for a pattern that matches no file.
const maxExamples = 30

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

// match reports whether a pattern matches any path that has ever existed. If not, it returns
// examples of such paths: first the paths that match the pattern's last element, then the
// shallowest.
func (d *Disk) match(pattern string) (ok bool, examples []string) {
	d.survey(".")
	d.mu.Lock()
	names := slices.Collect(maps.Keys(d.seen))
	d.mu.Unlock()
	whole, last := volume.Fault{Files: pattern}, volume.Fault{Files: filepath.Base(strings.TrimRight(pattern, "/*"))}
	if slices.ContainsFunc(names, whole.Matches) {
		return true, nil
	}
	ranks := make(map[int][]string)
	for _, name := range names {
		rank := strings.Count(name, "/")
		if last.Matches(name) {
			rank = -1
		}
		ranks[rank] = append(ranks[rank], name)
	}
	for _, rank := range slices.Sorted(maps.Keys(ranks)) {
		slices.Sort(ranks[rank])
		examples = append(examples, ranks[rank]...)
	}
	if len(examples) > maxExamples {
		examples = append(examples[:maxExamples], "...")
	}
	return false, examples
}
