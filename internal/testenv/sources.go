package testenv

import (
	"io/fs"
	"path/filepath"
	"sync"
)

// walked holds the roots that this process already depends on. A cached result covers all tests of a package, so one walk is enough.
var walked sync.Map

// DependOnSources makes a cached result of the running tests expire when a file under root changes. The go command cannot see what a
// test has another go command compile, but it does track the entries of each directory that the test opens in its module.
func DependOnSources(root string) {
	if _, done := walked.LoadOrStore(root, nil); done {
		return
	}
	filepath.WalkDir(root, func(_ string, d fs.DirEntry, err error) error { // what cannot be read cannot be compiled either
		if err == nil && d.IsDir() && d.Name() == ".git" {
			return fs.SkipDir
		}
		return nil
	})
}
