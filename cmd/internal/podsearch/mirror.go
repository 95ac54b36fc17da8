package podsearch

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// A remoteDir has the artifacts of a shard. Names are relative to it, with slashes.
type remoteDir interface {
	list(ctx context.Context) ([]string, error)
	read(ctx context.Context, name string) ([]byte, error)
}

// maxMirrored is the number of bytes after which a mirror copies no more artifacts of failures.
const maxMirrored = 1 << 30

// A mirror copies the result of a shard, and the artifacts of its failures, to a directory of this machine.
type mirror struct {
	from remoteDir
	to   string

	result *shard.Result // nil until there is one
	size   int           // bytes of artifacts
}

// update copies new files. It copies the result first, because the result contains the plans, and the pod may be
// lost at any moment.
func (m *mirror) update(ctx context.Context) error {
	names, err := m.from.list(ctx)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !fs.ValidPath(name) })
	if i := slices.IndexFunc(names, func(name string) bool { return path.Base(name) == shard.FileName }); i >= 0 {
		if err := m.copyResult(ctx, names[i]); err != nil {
			return err
		}
	}
	for _, name := range names {
		if !m.lacks(name) {
			continue
		}
		data, err := m.from.read(ctx, name)
		if err != nil {
			continue // shrinking deletes the runs that it has improved on; the merge reports a missing run
		}
		m.size += len(data)
		if err := m.write(name, data); err != nil {
			return err
		}
	}
	return nil
}

func (m *mirror) copyResult(ctx context.Context, name string) error {
	data, err := m.from.read(ctx, name)
	if err != nil {
		return err
	}
	result, err := shard.Read(bytes.NewReader(data))
	if err != nil {
		return fmt.Errorf("the pod's %s is damaged: %w", shard.FileName, err)
	}
	m.result, result.Path = result, filepath.Join(m.to, name)
	return m.write(name, data)
}

// lacks reports whether a file belongs to a failure's artifacts, and has not been copied yet.
func (m *mirror) lacks(name string) bool {
	if m.result == nil || m.size >= maxMirrored {
		return false
	}
	if !slices.ContainsFunc(m.result.Failures, func(f shard.Failure) bool { return strings.HasPrefix(name, f.Artifacts+"/") }) {
		return false
	}
	_, err := os.Lstat(filepath.Join(m.to, name))
	return err != nil
}

func (m *mirror) write(name string, data []byte) error {
	return nodefiles.Write(filepath.Join(m.to, name), data, 0o600, -1, -1)
}
