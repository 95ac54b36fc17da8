package nodefiles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// An Entry is one file, directory or symbolic link to copy.
type Entry struct {
	Name   string      // of the copy, with slashes
	Mode   fs.FileMode // of the copy: type and permissions
	Source string      // the path of the original
	Link   string      // the target of a symbolic link
}

// List returns the entries of config.Program.Copy, directories before their contents. Where
// destinations overlap, the deeper one wins. A source that is a symbolic link is followed;
// links inside a directory are not. If List fails, it also returns the entries found so far.
func List(sources map[string]string) ([]Entry, error) {
	entries := make(map[string]Entry)
	var add func(name, source string, stat func(string) (fs.FileInfo, error)) error
	add = func(name, source string, stat func(string) (fs.FileInfo, error)) error {
		info, err := stat(source)
		if err != nil {
			return err
		}
		// Servers refuse a configuration or a key that others can write, and a checkout's
		// permissions depend on the umask.
		e := Entry{Name: name, Mode: info.Mode().Type() | info.Mode().Perm()&^0o022, Source: source}
		var children []fs.DirEntry
		switch e.Mode.Type() {
		case 0:
		case fs.ModeSymlink:
			e.Link, err = os.Readlink(source)
		case fs.ModeDir:
			e.Mode |= 0o700 // otherwise the copy could be neither filled nor removed
			children, err = os.ReadDir(source)
		default:
			err = fmt.Errorf("%s is not a regular file, a directory or a symbolic link", source)
		}
		entries[name] = e
		for _, c := range children {
			if err == nil {
				err = add(path.Join(name, c.Name()), filepath.Join(source, c.Name()), os.Lstat)
			}
		}
		return err
	}
	var err error
	// With a slash in front, "." sorts before all that it contains.
	byDepth := func(a, b string) int { return len(path.Join("/", a)) - len(path.Join("/", b)) }
	for _, name := range slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(sources))), byDepth) {
		if err == nil {
			err = add(name, sources[name], os.Stat)
		}
	}
	list := make([]Entry, 0, len(entries))
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		list = append(list, entries[name])
	}
	return list, err
}

// Copy creates the entries in dir that do not exist there yet.
func Copy(ctx context.Context, dir string, entries []Entry) error {
	for _, e := range entries {
		to := filepath.Join(dir, filepath.FromSlash(e.Name))
		if _, err := os.Lstat(to); err == nil {
			continue
		}
		err := os.MkdirAll(filepath.Dir(to), 0o700)
		switch {
		case err != nil:
		case e.Mode.IsDir():
			if err = os.Mkdir(to, 0o700); err == nil {
				err = os.Chmod(to, e.Mode.Perm())
			}
		case e.Mode.IsRegular():
			err = copyFile(ctx, to, e)
		default:
			err = os.Symlink(e.Link, to)
		}
		if err != nil {
			return fmt.Errorf("copy to %s: %w", e.Name, err)
		}
	}
	return nil
}

func copyFile(ctx context.Context, path string, e Entry) error {
	from, err := os.Open(e.Source)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	for err == nil { // in pieces, so that ctx can end a long copy
		if err = ctx.Err(); err == nil {
			_, err = io.CopyN(to, from, 16<<20)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return finish(to, e.Mode, err)
}
