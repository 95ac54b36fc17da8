package fusermount

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Name is the helper's name.
const Name = "fusermount3"

// Link is the name of the symbolic link whose target depends on the caller.
const Link = "to"

// EnvState names the variable that holds a verifier's crash state: a directory with the same base name as the plain directory.
// The link leads that process and its descendants there.
const EnvState = "_DIST_CRASH_STATE" // the underscore is because DIST_* is for configuration

// A Layout names the directories of one disk.
type Layout struct {
	Plain string // the absolute path of the directory that holds the data
}

// LayoutOf is the inverse of [Layout.Dir]. It reports false for any other directory.
func LayoutOf(dir string) (Layout, bool) {
	l := Layout{filepath.Join(dir, "..", "..", "..", filepath.Base(dir))}
	return l, l.Dir() == dir
}

// Dir is the path that the node, the test and the verifiers use.
func (l Layout) Dir() string { return filepath.Join(l.Router(), Link, filepath.Base(l.Plain)) }

// Router is the mount point of the file system that holds the link.
func (l Layout) Router() string { return l.Plain + ".fuse" }

// Disk is the mount point of the disk.
func (l Layout) Disk() string { return filepath.Join(l.Plain+".disk", filepath.Base(l.Plain)) }

// aside is a link to the router's link, which Redirect exchanges with the parent of Disk.
func (l Layout) aside() string { return l.Plain + ".aside" }

// RealDisk is Disk without symbolic links, as the node's getcwd reports it.
func (l Layout) RealDisk() string { return resolveParent(l.Disk()) }

// Create makes Dir lead to Plain, which need not exist yet.
func (l Layout) Create() error {
	if err := os.MkdirAll(l.Router(), 0o700); err != nil {
		return err
	}
	link := filepath.Join(l.Router(), Link)
	for name, target := range map[string]string{link: "..", l.aside(): link} {
		if err := os.Symlink(target, name); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// resolveParent resolves the symbolic links above a file, if it can. It does not touch the file
// itself, which may be a mount whose server does not answer.
func resolveParent(path string) string {
	parent, err := filepath.EvalSymlinks(filepath.Dir(path))
	if err != nil {
		return path
	}
	return filepath.Join(parent, filepath.Base(path))
}
