package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/config"
)

// commands maps the directory of a package to its *Binary.
var commands sync.Map

// SharedCommand is Command, with one build for each directory.
func SharedCommand(dir string) *Binary {
	b, _ := commands.LoadOrStore(dir, Command(dir))
	return b.(*Binary)
}

// PrebuiltPrograms returns variables that replace the packages in b's distributed.toml with
// executables. Otherwise each run would ask the go command about its programs, and a package
// would be linked once for each program that names it. Programs with failpoints are left to
// dist, since it has to instrument them.
func (b *Binary) PrebuiltPrograms(t *testing.T) (env []string) {
	t.Helper()
	c, err := config.Load(b.Dir())
	if err != nil {
		t.Fatal(err)
	}
	for name, p := range c.Programs {
		if p.Package == "" || p.Failpoints {
			continue
		}
		path, err := SharedCommand(filepath.Join(b.dir, p.Package)).Path()
		if err != nil {
			t.Fatal(err)
		}
		env = append(env, fmt.Sprintf("DIST_PROGRAM_%s_COMMAND=[%q]", strings.ToUpper(name), path))
	}
	return env
}
