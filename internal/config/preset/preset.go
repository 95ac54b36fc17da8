// Package preset holds the sections of distributed.toml for common servers, as Debian and conda-forge install them.
package preset

import (
	"embed"
	"strings"
)

//go:embed *.toml
var files embed.FS

// Source is what config.Config.Source returns for a key that a preset has set.
const Source = "the preset"

// Names returns the names of the presets, sorted.
func Names() (names []string) {
	entries, _ := files.ReadDir(".") // cannot fail
	for _, e := range entries {
		names = append(names, strings.TrimSuffix(e.Name(), ".toml"))
	}
	return names
}

// Text returns the section [program.NAME] of a preset, or nil if there is no such preset.
func Text(name string) []byte {
	text, _ := files.ReadFile(name + ".toml")
	return text
}
