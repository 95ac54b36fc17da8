package session

import (
	"os"
	"path/filepath"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/session/tenant"
)

// AdoptTempDir arranges for dir to be cleaned up with the run if the test binary is killed, until undo is called.
func (s *Session) AdoptTempDir(h *tenant.Tenant, dir string) (undo func()) {
	root, err := s.manager.Root()
	if err != nil {
		return func() {}
	}
	link := filepath.Join(root, engine.EmptyPrefix+h.ID)
	os.Symlink(dir, link)
	return func() { os.Remove(link) }
}
