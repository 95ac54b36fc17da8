package testenv

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
)

// A Dependency is a module that dist's go.mod requires.
type Dependency struct{ Path, Version, Sum, GoModSum string }

// Dependencies returns the dependencies of the dist module in repository, at the versions that the tests are built with.
//
// In the workspace these are newer than go.mod says. A module that a test makes requires them, or
// the go command would download the older ones, and compile dist a second time.
func Dependencies(repository string) ([]Dependency, error) {
	list, _ := listed.LoadOrStore(repository, sync.OnceValues(func() ([]Dependency, error) { return listDependencies(repository) }))
	return list.(func() ([]Dependency, error))()
}

// listed memoizes Dependencies by repository, since every script asks for them.
var listed sync.Map

func listDependencies(repository string) (all []Dependency, err error) {
	DependOnSources(repository) // the caller is about to build it
	var own struct{ Require []Dependency }
	out, err := goOutput(repository, "mod", "edit", "-json")
	if err == nil {
		err = json.Unmarshal(out, &own)
	}
	if err != nil {
		return nil, err
	}
	args := []string{"list", "-m", "-json=Path,Version,Sum,GoModSum"}
	for _, d := range own.Require {
		args = append(args, d.Path)
	}
	if out, err = goOutput(repository, args...); err != nil {
		return nil, err
	}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var d Dependency
		if err := list.Decode(&d); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		all = append(all, d)
	}
	return all, nil
}

// Module returns the go.mod and go.sum of a module that requires the dist in repository and its
// [Dependencies], and has its tools.
func Module(path, repository string) (gomod, gosum []byte, err error) {
	dependencies, err := Dependencies(repository)
	if err != nil {
		return nil, nil, err
	}
	if gosum, err = os.ReadFile(filepath.Join(repository, "go.sum")); err != nil {
		return nil, nil, err
	}
	const dist = "github.com/distkit/dist"
	gomod = fmt.Appendf(nil, "module %s\n\ngo 1.26.0\n\nrequire %s v0.0.0\n", path, dist)
	for _, d := range dependencies {
		gomod = fmt.Appendf(gomod, "require %s %s // indirect\n", d.Path, d.Version)
		gosum = fmt.Appendf(gosum, "%s %s/go.mod %s\n", d.Path, d.Version, d.GoModSum)
		if d.Sum != "" {
			gosum = fmt.Appendf(gosum, "%s %s %s\n", d.Path, d.Version, d.Sum)
		}
	}
	gomod = fmt.Appendf(gomod, "\nreplace %s => %s\n\ntool (\n\t%[1]s/cmd/distgen\n\t%[1]s/cmd/distkit\n)\n", dist, quote(repository))
	return gomod, gosum, nil
}

// quote quotes a path only where the go command would, so that it has no reason to rewrite go.mod.
func quote(path string) string {
	if strings.ContainsAny(path, " \t\"'`") {
		return strconv.Quote(path)
	}
	return path
}

func goOutput(dir string, args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%s: %w\n%s", cmd, err, exit.Stderr)
	}
	return out, err
}
