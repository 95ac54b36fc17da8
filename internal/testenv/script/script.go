// Package script is for tests of the commands that run them as users do, in
// modules and with an environment of their own.
package script

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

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

// WriteModule makes dir the root of a [testenv.Module].
func WriteModule(dir, module, repository string) error {
	gomod, gosum, err := testenv.Module(module, repository)
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(filepath.Join(dir, "go.mod"), gomod, 0o666), os.WriteFile(filepath.Join(dir, "go.sum"), gosum, 0o666))
}

// Tidy returns shell commands to run in place of go mod tidy, in a module that a test starts from
// nothing. They select the versions of [testenv.Dependencies].
func Tidy(t testing.TB, repository string) string {
	t.Helper()
	dependencies, err := testenv.Dependencies(repository)
	if err != nil {
		t.Fatal(err)
	}
	edit := "go mod edit"
	for _, d := range dependencies {
		edit += " -require=" + d.Path + "@" + d.Version
	}
	return edit + "; go mod tidy"
}

// Build builds the commands of the packages into a temporary directory, and returns it. The
// executables have no debug information, and are the same in every commit that leaves them alone.
func Build(t testing.TB, packages ...string) string {
	t.Helper()
	dir := t.TempDir()
	save := testenv.ReuseBinaries(fmt.Sprint(Repository(t), packages), dir)
	args := append([]string{"build", "-buildvcs=false", "-ldflags=-s", "-o", dir}, packages...)
	build := exec.CommandContext(t.Context(), "go", args...)
	build.Env = append(os.Environ(), testenv.LazyGC)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", packages, err, out)
	}
	save()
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
