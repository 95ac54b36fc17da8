package config

import (
	"maps"
	"slices"

	"github.com/distkit/dist/internal/config/preset"
)

// Presets adds the built-in sections for some programs, such as "postgres", to those of the file. It ignores a name that is no
// preset, or that the file defines itself.
func Presets(programs ...string) Option {
	return func(l *loader) { l.presets = append(l.presets, programs...) }
}

// addPresets adds the presets that were asked for. The others would only slow down the start of each test binary.
func (l *loader) addPresets() {
	c := l.config
	for _, name := range l.presets {
		sameVariables := func(other string) bool { return envName(other) == envName(name) }
		if c.Knows(name) || slices.ContainsFunc(slices.Collect(maps.Keys(c.Programs)), sameVariables) {
			continue
		}
		if section := presetSection(name, pos{}); section != nil {
			c.Programs[name], c.sources["program."+name] = defaultProgram(name), source{}
			l.table(section, "program."+name+".", "", c.Programs[name].fields())
		}
	}
}

// presetSection returns the table of a preset, or nil if there is no such preset. Errors about its keys point to at.
func presetSection(name string, at pos) *node {
	text := preset.Text(name)
	if text == nil {
		return nil
	}
	root, err := parse(text)
	if err != nil {
		panic("config: the preset " + name + " is not valid: " + err.Error())
	}
	root.moveTo(at)
	return root.member("program").value.member(name).value
}

// moveTo gives a value, and all that it contains, another position.
func (n *node) moveTo(at pos) {
	n.at, n.raw = at, nil
	for _, item := range n.items {
		item.moveTo(at)
	}
	for _, m := range n.members {
		m.at = at
		m.value.moveTo(at)
	}
}
