package program

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestStartFails is about files that cannot be started.
func TestStartFails(t *testing.T) {
	s := spec(t, "silent", nil)
	file := filepath.Join(t.TempDir(), "kv")
	if err := os.WriteFile(file, []byte("\x7fELF nonsense"), 0o755); err != nil {
		t.Fatal(err)
	}
	s.Executable = &Executable{Executable: gobuild.Executable{Path: file}}
	_, err := Start(t.Context(), newEngine(t), s)
	buildtest.WantError(t, err, diagnostics.ExecFormat, "exec format error")
	s.Executable = &Executable{Executable: gobuild.Executable{Path: file + "x"}}
	_, err = Start(t.Context(), newEngine(t), s)
	buildtest.WantError(t, err, diagnostics.ExecNotFound, file+"x")
	s.Program.Args = []string{"{{index .Nodes 3}}"}
	_, err = Start(t.Context(), newEngine(t), s)
	buildtest.WantError(t, err, diagnostics.ConfigInvalid, "program.kv.args, for node-1, asks for element 3 of 1")
}

func TestImageInputs(t *testing.T) {
	getImage := func(context.Context, string) (*Executable, error) {
		return &Executable{Executable: gobuild.Executable{Key: "id"}}, nil
	}
	for _, tt := range []struct {
		p        config.Program
		uncached bool
	}{
		{config.Program{Image: "redis"}, true},
		{config.Program{Image: "localhost:5000/kv:1.2"}, true},
		{config.Program{Image: "redis:8@sha256:" + strings.Repeat("a", 64)}, false},
		{config.Program{Image: "localhost/dist-kv:0123", Dockerfile: "/src/Dockerfile"}, false},
	} {
		x, err := Build(t.Context(), &tt.p, gobuild.Options{}, getImage)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(x.Inputs, inputs.Unknown) != tt.uncached {
			t.Errorf("%s has the inputs %q", tt.p.Image, x.Inputs)
		}
	}
}

func mustBuild(t *testing.T, p *config.Program, o gobuild.Options) *Executable {
	t.Helper()
	x, err := Build(t.Context(), p, o, nil)
	if err != nil {
		t.Fatal(buildtest.Explain(err))
	}
	return x
}
