package gobuild

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
)

// TestUncached runs go test by way of a symbolic link, where ".." is not what it seems.
func TestUncached(t *testing.T) {
	testenv.NeedExtended(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "deep", "down")
	buildtest.Write(t, dir, map[string]string{
		"go.mod":  "module github.com/distkit/dist/uncached\n\ngo 1.26.0\n",
		"go.work": fmt.Sprintf("go 1.26.0\n\nuse %q\nuse .\n", root),
		"m_test.go": `package m

import (
	"testing"

	"github.com/distkit/dist/internal/sys/inputs"
)

func TestCached(*testing.T)   { inputs.Touch("/proc/self/none") }
func TestUncached(*testing.T) { inputs.Touch(inputs.Unknown) }
`,
	})
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"TestCached": true, "TestUncached": false} {
		var out []byte
		for range 2 {
			cmd := exec.Command("go", "test", "-vet=off", "-run="+name, ".")
			cmd.Dir = link
			cmd.Env = append(cmd.Environ(), "GOWORK=", "GOFLAGS=")
			if out, err = cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
		}
		if strings.Contains(string(out), "(cached)") != want {
			t.Errorf("the second run of %s: %s", name, out)
		}
	}
}
