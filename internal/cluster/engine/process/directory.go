package process

import (
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// Prepare implements engine.Engine.
func (e *Engine) Prepare(ctx context.Context, d engine.Directory) error {
	if !d.Keep {
		if err := nodefiles.RemoveAll(d.Path); err != nil {
			return prepareError("empty a directory", d.Path, err)
		}
	}
	if err := os.MkdirAll(d.Path, 0o700); err != nil {
		return prepareError("create a directory", d.Path, err)
	}
	for name, text := range d.Files {
		path := filepath.Join(d.Path, filepath.FromSlash(name))
		if _, err := os.Lstat(path); d.Keep && err == nil {
			continue
		}
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if err == nil {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			return prepareError("write a file", path, err)
		}
	}
	entries, err := nodefiles.List(d.Copy)
	if err == nil {
		err = nodefiles.Copy(ctx, d.Path, entries)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return prepareError("copy files", d.Path, err)
	case d.User == nil:
		return nil
	}
	root, err := e.Root()
	if err == nil {
		err = handOver(d.Path, d.User, root)
	}
	if err != nil {
		return prepareError("chown a directory to the program's user", d.Path, err)
	}
	return nil
}

// ReadFile implements engine.FileEngine.
func (e *Engine) ReadFile(_ context.Context, d engine.Directory, name string) ([]byte, error) {
	return nodefiles.Read(filepath.Join(d.Path, filepath.FromSlash(name)))
}

// WriteFile implements engine.FileEngine.
func (e *Engine) WriteFile(_ context.Context, d engine.Directory, name string, data []byte, perm fs.FileMode) error {
	u := cmp.Or(d.User, &engine.User{UID: -1, GID: -1})
	return nodefiles.Write(filepath.Join(d.Path, filepath.FromSlash(name)), data, perm, u.UID, u.GID)
}

// handOver makes a user the owner of a directory and everything in it, and lets the user traverse its parents.
func handOver(dir string, u *engine.User, root string) error {
	for up := filepath.Dir(dir); len(up) >= len(root); up = filepath.Dir(up) {
		if err := os.Chmod(up, 0o711); err != nil {
			return err
		}
	}
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, u.UID, u.GID)
	})
}

// Discard implements engine.Engine. It tries more than once: a process that is just dying may
// still write.
func (e *Engine) Discard(dir string) {
	for range 5 {
		if nodefiles.RemoveAll(dir) == nil {
			return
		}
	}
}
