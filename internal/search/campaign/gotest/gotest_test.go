//go:build !distsim

package gotest

import (
	"fmt"
	"os"
	"testing"
	"testing/fstest"
)

func TestOrphans(t *testing.T) {
	pkg := fstest.MapFS{"a_test.go": {Data: []byte("func TestKept(t *testing.T) {}\nfunc TestOldAndNew(t *testing.T) {}")}}
	for _, name := range []string{"TestKept/a.json", "TestKept/renamed/a.json", "TestOld/a.json", "TestOld/b.json", "TestEmpty/README.md", "bundle/app.json"} {
		pkg["testdata/dist/"+name] = new(fstest.MapFile)
	}
	got := fmt.Sprint(orphans(pkg, func(dir string) bool { return dir == "testdata/dist/TestKept" }))
	if want := "[{testdata/dist/TestKept/renamed TestKept false} {testdata/dist/TestOld TestOld true}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestFindHome(t *testing.T) {
	t.Chdir(t.TempDir())
	files := make(fstest.MapFS)
	for _, name := range []string{"kv/a_test.go", "kv/testdata/dist/T", "other/a_test.go", "other/testdata/dist/T", "new/a_test.go", "shipped/testdata/dist/T", "bin/kv.test"} {
		files[name] = new(fstest.MapFile)
	}
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		workDir, inRepository, builtIn string
		want                           home
	}{
		{"kv", "kv", "kv", home{dir: "."}},
		{"bin", "kv", "", home{dir: "../kv"}},
		{"bin", "new", "", home{dir: "../new"}},
		{"other", "new", "new", home{dir: "../new"}},
		{"shipped", "", "kv", home{dir: "."}},
		{"bin", "", "kv", home{dir: "../kv"}},
		{"bin", "", "new", home{dir: "."}},
		{"bin", "", "gone", home{dir: ".", guessed: true}},
	} {
		if got := findHome(test.workDir, test.inRepository, test.builtIn); got != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}
