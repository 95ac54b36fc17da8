package internal

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

func TestSimulatorIsComplete(t *testing.T) {
	dir := t.TempDir()
	unused := make(map[string]bool)
	for name, text := range Simulator() {
		if path.Ext(name) == ".go" {
			unused[module+"/"+path.Dir(name)] = true
		}
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, text, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for _, arch := range []string{"amd64", "arm64"} {
		list := exec.Command("go", "list", "-deps", Machine)
		list.Dir = dir
		list.Env = append(os.Environ(), "GOOS=linux", "GOARCH="+arch, "GOWORK=off", "GOFLAGS=-mod=readonly", "GOPROXY=off")
		out, err := list.CombinedOutput()
		if err != nil {
			t.Fatalf("the simulator imports what distkit does not carry: embed it in source.go, if it is a small package of dist\n%s", out)
		}
		for _, pkg := range strings.Fields(string(out)) {
			delete(unused, pkg)
		}
	}
	for pkg := range unused {
		t.Errorf("the simulator does not import %s: remove it from source.go", pkg)
	}
}
