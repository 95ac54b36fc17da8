package config

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/text/spelling"
)

// like returns a [program.NAME] section extended with the keys of the section, or else the preset, that its key "like"
// names. The section's own keys take precedence, so two versions of a program can differ in a
// single line.
func (l *loader) like(all, own *node, name string) *node {
	m := own.member("like")
	if m == nil {
		return own
	}
	key := "program." + name + ".like"
	whole := &node{kind: kindTable, at: own.at}
	for _, o := range own.members {
		if o != m {
			whole.add(o)
		}
	}
	if m.value.kind != kindString {
		l.failAt(m.value.at, key, key+" is "+m.value.String(), "it must be the name of another program")
		return whole
	}
	var names []string
	for _, other := range all.members {
		if other.name != name && other.value.kind == kindTable && other.value.member("like") == nil {
			names = append(names, other.name)
		}
	}
	other, isPreset := all.member(m.value.text), false
	if other == nil || other.name == name {
		if section := presetSection(m.value.text, m.value.at); section != nil {
			other, isPreset = &member{value: section}, true
		}
	}
	switch {
	case other == nil || other.name == name || other.value.kind != kindTable:
		names = append(names, preset.Names()...)
		remedy := "known are " + strings.Join(names, ", ")
		if near := spelling.Nearest(m.value.text, names); near != "" {
			remedy = "did you mean " + quote(near) + "?"
		}
		l.failAt(m.value.at, key, key+" names "+quote(m.value.text)+", which is not another program in this file", remedy)
		return whole
	case other.value.member("like") != nil:
		l.failAt(m.value.at, key, key+" names "+quote(m.value.text)+", which itself sets like", "name that one")
		return whole
	}
	what := runKeys
	runs := slices.ContainsFunc(what, func(key string) bool { return whole.member(key) != nil })
	if whole.member("dockerfile") == nil {
		what = slices.Concat(what, buildKeys)
	}
	for _, o := range other.value.members {
		if whole.member(o.name) == nil && !(runs && slices.Contains(what, o.name)) {
			whole.add(o)
		} else if isPreset && o.name == "env" { // a preset's commands rely on its variables
			inherit(whole.member(o.name).value, o.value)
		}
	}
	return whole
}

// inherit adds to a table the members of another that it lacks.
func inherit(table, from *node) {
	for _, m := range from.members {
		if table.kind == kindTable && table.member(m.name) == nil {
			table.add(m)
		}
	}
}
