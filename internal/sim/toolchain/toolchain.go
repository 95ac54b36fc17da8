// Package toolchain holds the source of the -toolexec program that turns Go's runtime into a simulator.
// docs/contributing/simulator.md explains its design, and how to add a release of Go.
package toolchain

import (
	"embed"
	"io/fs"
)

//go:embed toolexec/main.go toolexec/check.go toolexec/edit.go toolexec/embed.go toolexec/edits.go toolexec/edits_*.go toolexec/added toolexec/rules/sim_rules.go
var source embed.FS

// Module returns the files of a module with the command "./toolexec", by their names.
func Module() map[string][]byte {
	files := map[string][]byte{"go.mod": []byte("module distkit/simulate\n\ngo 1.26\n")}
	fs.WalkDir(source, ".", func(name string, d fs.DirEntry, _ error) error {
		if !d.IsDir() {
			files[name], _ = source.ReadFile(name)
		}
		return nil
	})
	return files
}
