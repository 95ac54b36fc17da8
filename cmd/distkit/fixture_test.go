package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/script"
)

// A fixture is the module that scripts share. It is generated and linked once, when the first
// script asks for it, and is read-only from then on.
type fixture struct {
	dir     string // holds the module in m and its test binaries in bin
	repo    string
	distgen string
	env     []string // for the go command; build flags that differ from the scripts' would make it link again

	once sync.Once
	err  error
}

// use gives a script its own hard links to the binaries. The go command finds them up to date
// under -o=$BIN/, and a script that builds with other flags replaces only its own links.
func (f *fixture) use(ts *testscript.TestScript, _ bool, _ []string) {
	f.once.Do(func() { f.err = f.build() })
	ts.Check(f.err)
	bin := filepath.Join(ts.Getenv("HOME"), "bin")
	ts.Check(os.Mkdir(bin, 0o777))
	binaries, err := os.ReadDir(filepath.Join(f.dir, "bin"))
	ts.Check(err)
	for _, b := range binaries {
		ts.Check(os.Link(filepath.Join(f.dir, "bin", b.Name()), filepath.Join(bin, b.Name())))
	}
	ts.Setenv("M", filepath.Join(f.dir, "m"))
	ts.Setenv("BIN", bin)
}

func (f *fixture) build() error {
	module := filepath.Join(f.dir, "m")
	archive, err := txtar.ParseFile("testdata/fixture.txtar")
	if err != nil {
		return err
	}
	if err := errors.Join(txtar.Write(archive, module), script.WriteModule(module, "example.com/m", f.repo)); err != nil {
		return err
	}
	save := testenv.ReuseBinaries(f.repo+" "+module, filepath.Join(f.dir, "bin"))
	for _, args := range [][]string{
		{f.distgen, "./nodes", "./a", "./b"},
		{"go", "test", "-c", "-o=../bin/", "./nodes", "./a", "./b"},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir, cmd.Env = module, append(os.Environ(), f.env...)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build the fixture: %s: %w\n%s", cmd, err, out)
		}
	}
	save()
	// Neither go test nor dist caches a result that depends on a file that was just written.
	past := time.Now().Add(-time.Hour)
	return filepath.WalkDir(module, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chtimes(path, past, past))
	})
}
