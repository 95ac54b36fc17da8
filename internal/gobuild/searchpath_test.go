package gobuild

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
)

func TestSearchPath(t *testing.T) {
	root := t.TempDir()
	in := func(name string) string { return filepath.Join(root, name) }
	for _, version := range []string{"9.6", "15", "12"} {
		if err := os.Mkdir(in(version), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	env := WithSearchPath([]string{"PATH=" + in("bin")}, []string{"$PATH", "$UNSET/bin", in("*")})
	if got, want := filepath.SplitList(value(env, "PATH")), []string{in("bin"), in("15"), in("12"), in("9.6")}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	_, err := find(&config.Program{Command: []string{"go"}, Path: []string{root}, Install: "apt install golang"}, new(Options))
	if e, ok := errors.AsType[*engine.Error](err); !ok || !strings.Contains(strings.Join(e.Details, ""), "apt install golang") {
		t.Errorf("got %v, want an error that says how to install the command", err)
	}
}
