package config_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv"
)

// TestInputs has all that a configuration depends on in the log by which the go
// command decides whether a test has to run again.
func TestInputs(t *testing.T) {
	if dir, ok := os.LookupEnv("CONFIG_TEST_INPUTS"); ok {
		t.Setenv("DIST_CONFIG", os.Getenv("CONFIG_TEST_FILE")) // which TestMain would have removed
		if _, err := config.Load(dir); err != nil {
			t.Fatal(err)
		}
		return
	}
	root := t.TempDir()
	near, file, other := filepath.Join(root, "p"), filepath.Join(root, "distributed.toml"), filepath.Join(root, "other.toml")
	if err := errors.Join(
		os.Mkdir(near, 0o777),
		os.WriteFile(filepath.Join(root, "go.mod"), []byte("module example.com/m\n"), 0o666),
		os.WriteFile(file, nil, 0o666),
		os.WriteFile(other, nil, 0o666),
	); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		file string // of DIST_CONFIG
		want []string
	}{
		{"", []string{"getenv DIST_CONFIG", "getenv DIST_CLUSTER_MAX_NODES", "getenv CI", "getenv DRONE", "open " + file, " " + filepath.Join(near, "distributed.toml")}},
		{other, []string{"open " + other}},
	} {
		log := filepath.Join(t.TempDir(), "log")
		cmd := exec.Command(os.Args[0], "-test.run=^TestInputs$", "-test.testlogfile="+log)
		cmd.Env = append(os.Environ(), "CONFIG_TEST_INPUTS="+near, "CONFIG_TEST_FILE="+test.file)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		text, err := os.ReadFile(log)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range test.want {
			if !strings.Contains(string(text), want+"\n") {
				t.Errorf("with DIST_CONFIG=%s, the log lacks %q:\n%s", test.file, want, text)
			}
		}
	}
}

// TestGoTestCache runs go test on a package that loads its configuration, and
// changes what that depends on, a file and a variable: the go command must see each
// change, and nothing else may keep it from caching.
func TestGoTestCache(t *testing.T) {
	testenv.NeedExtended(t)
	goTool, err := exec.LookPath("go")
	if err != nil {
		t.Skip(err)
	}
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	file := filepath.Join(root, "distributed.toml")
	// The go command does not cache what opened a file younger than two seconds.
	old := time.Now().Add(-time.Hour)
	put := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			t.Fatal(err)
		}
		old = old.Add(time.Second) // each version its own time
		if err := os.Chtimes(path, old, old); err != nil {
			t.Fatal(err)
		}
	}
	gomod, gosum, err := testenv.Module("github.com/distkit/dist/cachetest", repo) // below dist, so that it may import this package
	if err != nil {
		t.Fatal(err)
	}
	put(filepath.Join(root, "go.mod"), string(gomod))
	put(filepath.Join(root, "go.sum"), string(gosum))
	put(filepath.Join(root, "p/p_test.go"), `package p

import (
	"testing"

	"github.com/distkit/dist/internal/config"
)

func TestLoad(t *testing.T) {
	if _, err := config.Load("."); err != nil {
		t.Fatal(err)
	}
}
`)
	test := func(env ...string) string {
		t.Helper()
		cmd := exec.Command(goTool, "test", ".")
		cmd.Dir = filepath.Join(root, "p")
		cmd.Env = append(os.Environ(), "GOFLAGS=-mod=mod -vet=off -ldflags=-w", "GOWORK=off", "GOPROXY=off", "CI=")
		cmd.Env = append(cmd.Env, env...)
		out, err := cmd.CombinedOutput()
		switch {
		case err != nil:
			t.Fatalf("go test: %v\n%s", err, out)
		case strings.Contains(string(out), "(cached)"):
			return "cached"
		}
		return "ran"
	}
	for _, step := range []struct {
		what string
		do   func()
		env  string
		want string
	}{
		{what: "without a file", want: "ran"},
		{what: "a file appears", do: func() { put(file, "[cluster]\nmax_nodes = 5\n") }, want: "ran"},
		{what: "a variable", env: "DIST_CLUSTER_MAX_NODES=7", want: "ran"},
		{what: "again", env: "DIST_CLUSTER_MAX_NODES=7", want: "cached"},
	} {
		if step.do != nil {
			step.do()
		}
		var env []string
		if step.env != "" {
			env = append(env, step.env)
		}
		if got := test(env...); got != step.want {
			t.Errorf("%s: go test %s, want %s", step.what, got, step.want)
		}
	}
}
