package libraries

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// A store has keys and values. Servers and their clients both implement it.
type store = workload.RegisterClient

// checkStore is a trial: the store that a node serves has to stay linearizable under faults.
func checkStore(t *explore.T, c *dist.Cluster, dial func(*dist.Node) (store, error), faults ...explore.Option) {
	w := workload.Register(t, c, dial)
	t.Faults(c, faults...)
	w.Check()
}

// A fileStore has a file for each key. It is the storage behind the network libraries.
type fileStore struct {
	mu  sync.Mutex
	dir string
}

func openFileStore(ctx context.Context) (*fileStore, error) {
	dir := dist.Self(ctx).Dir()
	return &fileStore{dir: dir}, fsync(dir) // a crash may have come between a rename and its sync
}

func (s *fileStore) Get(_ context.Context, key string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, err := os.ReadFile(filepath.Join(s.dir, key))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return string(value), err
}

func (s *fileStore) Put(_ context.Context, key, value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	temp := filepath.Join(s.dir, "new")
	if err := errors.Join(os.WriteFile(temp, []byte(value), 0o600), fsync(temp)); err != nil {
		return err
	}
	return errors.Join(os.Rename(temp, filepath.Join(s.dir, key)), fsync(s.dir))
}

func fsync(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
