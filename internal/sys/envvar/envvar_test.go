package envvar_test

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/envvar"
	"github.com/distkit/dist/internal/testenv"
)

const root = "../../.."

var update = flag.Bool("update", false, "rewrite the table in docs/reference/variables.md")

func TestManual(t *testing.T) {
	table := "| variable | meaning |\n|---|---|\n"
	for _, v := range envvar.Table {
		table += "| `" + v.Name + "=" + strings.ReplaceAll(v.Value, "|", `\|`) + "` | " + v.Doc + " |\n"
	}
	testenv.CheckGenerated(t, root+"/docs/reference/variables.md", "variables", table, *update)
}

func TestMeant(t *testing.T) {
	for name, want := range map[string]string{
		"DIST_EXPLOER": "DIST_EXPLORE", "DIST_EXPLORE_TIME": "DIST_EXPLORE", "DIST_EXPLORE_FAILURE": "DIST_EXPLORE_FAILURES",
		"DIST_SIMULATION": "DIST_SIMULATE", "DIST_SEEDS": "DIST_SEED", "DIST_SHRINK": "DIST_EXPLORE_SHRINK",
		"DIST_DIR": "", "DIST_DOCKER": "", "DIST_VERSION": "", "DIST_NAME": "", "DIST_USER": "",
	} {
		if got := envvar.Meant(name); got != want {
			t.Errorf("Meant(%q) = %q, want %q", name, got, want)
		}
	}
}

// plumbing has the variables through which dist talks to its helper processes.
var plumbing = []string{
	"DIST_AGENT", "DIST_ALONE", "DIST_CLOCK_LAUNCH", "DIST_DISK_LAUNCH", "DIST_DISK_SERVER", "DIST_GATE", "DIST_MODE", "DIST_POD_IP",
	"DIST_PREEMPT", "DIST_SWITCH", "DIST_UP", "DIST_VERIFIER",
}

// A variable that Table lacks would have no help, and nobody would be told of its misspellings.
func TestTableIsComplete(t *testing.T) {
	others := slices.Clone(plumbing)
	for _, s := range config.Default().Settings() {
		others = append(others, s.Env)
	}
	for name, file := range namesInSource(t) {
		if !envvar.IsReserved(name) && !slices.Contains(others, name) {
			t.Errorf("%s uses %s: add it to Table if users set it, and otherwise to plumbing", file, name)
		}
	}
}

// namesInSource returns the variables that the product's string literals name, each with one of its files.
func namesInSource(t *testing.T) map[string]string {
	literal := regexp.MustCompile(`"(DIST_[A-Z_]*[A-Z])["=]`)
	notProduct := []string{".git", "bench", "clustertest", "e2e", "envvar", "examples", "testdata", "testenv"}
	names := make(map[string]string)
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(notProduct, d.Name()):
			return fs.SkipDir
		case filepath.Ext(path) != ".go", strings.HasSuffix(path, "_test.go"):
			return nil
		}
		source, err := os.ReadFile(path)
		for _, match := range literal.FindAllSubmatch(source, -1) {
			names[string(match[1])] = path
		}
		return err
	})
	if err != nil || names["DIST_EXPLORE"] == "" {
		t.Fatalf("the source has %v, without DIST_EXPLORE: %v", names, err)
	}
	return names
}
