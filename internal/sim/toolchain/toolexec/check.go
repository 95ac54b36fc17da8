//go:build linux

package main

import (
	"errors"
	"go/build"
	"io/fs"
	"os"
	"path/filepath"
)

// check applies all edits to the source of a Go in memory, and compiles nothing. Its error has a line for each edit that does not
// apply.
func check(goroot string, t target) error {
	context := build.Default
	context.GOROOT, context.GOARCH, context.CgoEnabled = goroot, t.goarch, false
	if t.isRace {
		context.BuildTags = []string{"race"}
	}
	var failures []error
	for _, pkg := range editedPackages() {
		if !isStandard(pkg) {
			continue
		}
		dir := filepath.Join(goroot, "src", pkg)
		listed, err := context.ImportDir(dir, 0)
		if _, isEmpty := errors.AsType[*build.NoGoError](err); isEmpty || isMissing(dir) {
			failures = append(failures, misfit(pkg, "is missing"))
			continue
		}
		if err != nil {
			return err
		}
		files, err := readFiles(dir, listed.GoFiles)
		if err != nil {
			return err
		}
		_, err = editPackage(pkg, t, files)
		failures = append(failures, err)
	}
	if t.isRace {
		files, err := readFiles(filepath.Join(goroot, "src", "runtime"), []string{raceFile})
		if err != nil {
			return err
		}
		failures = append(failures, apply(raceAssembly, "runtime", files))
	}
	return errors.Join(failures...)
}

func isMissing(name string) bool {
	_, err := os.Stat(name)
	return errors.Is(err, fs.ErrNotExist)
}

func readFiles(dir string, names []string) (files []*file, _ error) {
	for _, name := range names {
		f, err := readFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}
