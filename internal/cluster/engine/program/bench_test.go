//go:build linux

package program

import (
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv/buildtest"
)

// BenchmarkStart is from nothing to ready, and to the end.
func BenchmarkStart(b *testing.B) {
	e := newEngine(b)
	s := spec(b, "listen", func(p *config.Program) { p.Ready.TCP = "client" })
	for b.Loop() {
		n, err := Start(b.Context(), e, s)
		if err != nil {
			b.Fatal(buildtest.Explain(err))
		}
		n.Kill()
	}
}
