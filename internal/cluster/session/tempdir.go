package session

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/sys/untracked"
)

// UsesTempDir reports whether the package's tests may call t.TempDir. Call it after Resolve.
func (s *Session) UsesTempDir() bool { return s.usesTempDir() }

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

// lookForTempDir reports whether the tests in a directory may call TempDir, judging by their source text.
func lookForTempDir(dir string) bool {
	for _, name := range untracked.List(dir) {
		if strings.HasSuffix(name, "_test.go") && bytes.Contains(untracked.ReadFile(filepath.Join(dir, name)), []byte(".TempDir()")) {
			return true
		}
	}
	return false
}
