// Package script is for tests of the commands that run them as users do, in
// modules and with an environment of their own.
package script

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	"github.com/distkit/dist/internal/testenv"
)

// Offline has the go command do with what is there. What it builds has no
// debug information, and go test does not vet: both take time, and neither is what the
// sessions are about. It sets nothing that changes how packages are compiled, such as
// CGO_ENABLED or -trimpath, or all of them would be compiled a second time.
var Offline = []string{"GOFLAGS=-mod=mod -ldflags=-s -vet=off", "GOPROXY=off", "GOSUMDB=off", "GOWORK=off", "GOTOOLCHAIN=local", testenv.LazyGC}

// GoEnv returns variables of the go command's environment, as os.Environ does,
// which a script with a home directory of its own would not find.
func GoEnv(t testing.TB, names ...string) []string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", append([]string{"env"}, names...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	values := strings.Split(strings.TrimRight(string(out), "\r\n"), "\n")
	vars := make([]string, len(names))
	for i, name := range names {
		vars[i] = name + "=" + strings.TrimSpace(values[i])
	}
	return vars
}

// Repository is the directory of this one.
func Repository(t testing.TB) string {
	t.Helper()
	return filepath.Dir(strings.TrimPrefix(GoEnv(t, "GOMOD")[0], "GOMOD="))
}

// WriteModule makes dir the root of a module that requires the repository, and has
// its tools.
func WriteModule(dir, module, repository string) error {
	sums, err := os.ReadFile(filepath.Join(repository, "go.sum"))
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "go.sum"), sums, 0o666); err != nil {
		return err
	}
	data, err := os.ReadFile(filepath.Join(repository, "go.mod"))
	if err != nil {
		return err
	}
	gomod, err := modfile.Parse("go.mod", data, nil)
	if err != nil {
		return err
	}
	// The go command runs no tool of a module that does not name all that the tool needs.
	var b strings.Builder
	fmt.Fprintf(&b, "module %s\n\ngo 1.26.0\n\nrequire github.com/distkit/dist v0.0.0\n", module)
	for _, r := range gomod.Require {
		fmt.Fprintf(&b, "require %s // indirect\n", r.Mod.Path+" "+r.Mod.Version)
	}
	if strings.ContainsAny(repository, " \t") { // as go.mod has it
		repository = `"` + repository + `"`
	}
	fmt.Fprintf(&b, "\nreplace github.com/distkit/dist => %s\n\ntool (\n\tgithub.com/distkit/dist/cmd/distgen\n\tgithub.com/distkit/dist/cmd/distkit\n)\n", repository)
	return os.WriteFile(filepath.Join(dir, "go.mod"), []byte(b.String()), 0o666)
}

// Build builds the commands of the packages into a temporary directory, and returns it. The
// executables have no debug information, and are the same in every commit that leaves them alone.
func Build(t testing.TB, packages ...string) string {
	t.Helper()
	dir := t.TempDir()
	args := append([]string{"build", "-buildvcs=false", "-ldflags=-s", "-o", dir}, packages...)
	build := exec.CommandContext(t.Context(), "go", args...)
	build.Env = append(os.Environ(), testenv.LazyGC)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", packages, err, out)
	}
	return dir
}

// Condition adds two conditions to testscript's own:
//
//	[extended]   the extended tests are to run; see [testenv.Extended]
//	[userns]     this user can create user, PID and mount namespaces
func Condition(name string) (bool, error) {
	switch name {
	case "extended":
		return testenv.Extended(), nil
	case "userns":
		return exec.Command("unshare", "--user", "--map-root-user", "--pid", "--fork", "--mount-proc", "true").Run() == nil, nil
	}
	return false, fmt.Errorf("unknown condition %q", name)
}
