package testenv

import (
	"io/fs"
	"path/filepath"
)

// DependOnSources makes a cached result of the running tests expire when a file under root changes. The go command cannot see what a
// test has another go command compile, but it does track the entries of each directory that the test opens in its module.
func DependOnSources(root string) {
	filepath.WalkDir(root, func(_ string, d fs.DirEntry, err error) error { // what cannot be read cannot be compiled either
		if err == nil && d.IsDir() && d.Name() == ".git" {
			return fs.SkipDir
		}
		return nil
	})
}
