package recording

import (
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/runtime/manager"
)

func TestPanicBesideOtherFailures(t *testing.T) {
	store := new(artifacts.Store)
	store.Of(t.TempDir(), "pkg")
	dir, err := store.Dir()
	if err != nil {
		t.Fatal(err)
	}
	h := &tenant.Tenant{Lease: &manager.Lease{Request: manager.Request{Config: config.Default()}}, Scope: scope.Of(t)}
	r := New("pkg", h.Request.Config, store, nil)
	defer r.Close(1)
	var tests sync.WaitGroup
	for range 8 {
		tests.Go(func() {
			for range 500 {
				r.Ended(h, events.Failed, false)
				r.Ended(h, events.Failed, true)
				if _, err := os.Stat(filepath.Join(dir, "facts.json")); err != nil {
					t.Errorf("a panic would lose the facts: %v", err)
					return
				}
			}
		})
	}
	tests.Wait()
}
