// Package kv is a key-value store that spreads its keys over several nodes. docs/tutorial.md finds and fixes its bug.
package kv

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"sync"
)

// A Store is one node. It serves GET /KEY and PUT /KEY.
type Store struct {
	dir   string
	self  int      // its index in peers
	peers []string // the addresses of all nodes
	mu    sync.Mutex
}

// Open returns the store whose data is in dir.
func Open(dir string, self int, peers []string) (*Store, error) {
	// A crash may have come between a rename and its sync.
	return &Store{dir: dir, self: self, peers: peers}, fsync(dir)
}

func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := path.Base(r.URL.Path)
	if owner := int(key[len(key)-1]) % len(s.peers); owner != s.self {
		forward(w, r, s.peers[owner])
		return
	}
	value, err := io.ReadAll(r.Body)
	if err == nil {
		value, err = s.apply(r.Method, filepath.Join(s.dir, key+".value"), value)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_, _ = w.Write(value)
}

func (s *Store) apply(method, file string, value []byte) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if method == http.MethodGet {
		value, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		return value, err
	}
	temp := file + ".new"
	if err := errors.Join(os.WriteFile(temp, value, 0o600), fsync(temp)); err != nil {
		return nil, err
	}
	return value, errors.Join(os.Rename(temp, file), fsync(s.dir))
}

func fsync(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
