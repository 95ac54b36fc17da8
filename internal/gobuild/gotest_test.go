//go:build linux

package gobuild

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
)

// TestBuildModfile covers a program whose module is required only in the file of -modfile.
func TestBuildModfile(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir := buildtest.Module(t, map[string]string{
		"go.mod":        "module example.com/m\n\ngo 1.26.0\n",
		"test.mod":      "module example.com/m\n\ngo 1.26.0\n\nrequire example.com/words v0.0.0\n\nreplace example.com/words => ./words\n",
		"main.go":       "package main\n\nimport \"example.com/words\"\n\nfunc main() { println(words.Hello) }\n",
		"words/go.mod":  "module example.com/words\n\ngo 1.26.0\n",
		"words/word.go": "package words\n\nconst Hello = \"hello\"\n",
		"other/go.mod":  "module example.com/other\n\ngo 1.26.0\n",
		"other/main.go": "package main\n\nfunc main() { println(\"other\") }\n",
	})
	p := &config.Program{Name: "kv", Package: "."}
	flags := Flags{Args: []string{"-modfile=" + filepath.Join(dir, "test.mod")}}
	for want, in := range map[string]string{"hello\n": dir, "other\n": filepath.Join(dir, "other")} {
		x, err := Build(t.Context(), p, Options{Dir: in, Flags: flags})
		if err != nil {
			t.Errorf("in %s: %s", in, buildtest.Explain(err))
			continue
		}
		if out, err := exec.Command(x.Path).CombinedOutput(); err != nil || string(out) != want {
			t.Errorf("in %s: it says %q (%v)", in, out, err)
		}
		if in == dir && !slices.Contains(x.Inputs, filepath.Join(dir, "test.mod")) {
			t.Errorf("test.mod is no input: %q", x.Inputs)
		}
	}
	if _, err := Build(t.Context(), p, Options{Dir: dir}); err == nil {
		t.Error("it is built without test.mod, too")
	}
}
