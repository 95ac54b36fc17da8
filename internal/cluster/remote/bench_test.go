//go:build unix

package remote_test

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
)

// BenchmarkLease is a shared lease of a cluster that is up, from finding it to
// the end: "find" includes the build, which is also measured apart.
func BenchmarkLease(b *testing.B) {
	b.Setenv("XDG_CACHE_HOME", b.TempDir())
	for _, nodes := range []int{3, 16} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) {
			e := process.New()
			defer e.Close()
			p := pool.New(e)
			s, err := remote.Listen(p, remote.Options{Kind: "dist up", Open: true})
			if err != nil {
				b.Fatal(err)
			}
			var wg sync.WaitGroup
			wg.Go(func() { s.Serve(b.Context()) })
			defer wg.Wait()
			defer s.Close()
			a := lease.Request{
				Who: "bench", Groups: []lease.Group{clustertest.Group(nodes)}, Dir: "/", Env: os.Environ(), Shared: true, Network: config.Default().Network,
			}
			if _, err := p.Up(b.Context(), a); err != nil {
				b.Fatal(err)
			}
			f := &remote.Finder{}
			defer f.Close()
			b.Run("build", func(b *testing.B) {
				for b.Loop() {
					if _, err := gobuild.Build(b.Context(), a.Groups[0].Program, gobuild.Options{Dir: a.Dir, Env: a.Env}); err != nil {
						b.Fatal(err)
					}
				}
			})
			b.Run("find", func(b *testing.B) {
				for b.Loop() {
					if found, err := f.Find(b.Context(), &a, "", placement.Builder{}); err != nil || found.Owner == nil {
						b.Fatal(found, err)
					}
				}
			})
			b.Run("lease", func(b *testing.B) {
				found, err := f.Find(b.Context(), &a, "", placement.Builder{})
				if err != nil || found.Owner == nil {
					b.Fatal(found, err)
				}
				for b.Loop() {
					l, err := found.Owner.Acquire(b.Context(), pinned(a, found))
					if err != nil {
						b.Fatal(err)
					}
					if _, err := l.Release(b.Context(), true, nil); err != nil {
						b.Fatal(err)
					}
				}
			})
		})
	}
}
