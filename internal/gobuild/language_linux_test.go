package gobuild

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/config"
)

func TestIsGo(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "script"), []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	isGo := IsGo([]string{"PATH=" + dir})
	for _, test := range []struct {
		program config.Program
		want    bool
	}{
		{config.Program{Package: "./server"}, true},
		{config.Program{Command: []string{self}}, true},
		{config.Program{Command: []string{filepath.Base(self)}, Path: []string{filepath.Dir(self)}}, true},
		{config.Program{Command: []string{"/bin/sh"}}, false},
		{config.Program{Command: []string{"script"}}, false},
		{config.Program{Command: []string{"missing"}}, false},
		{config.Program{Image: "server"}, false},
	} {
		if got := isGo(&test.program); got != test.want {
			t.Errorf("IsGo(%q, %q) = %v, want %v", test.program.Package, test.program.Command, got, test.want)
		}
	}
}
