package config

import (
	"slices"
	"strings"
	"unicode"
)

// A passEnvValue is kubernetes.pass_env: a list that is nil if it matches every name.
type passEnvValue struct{ p **[]string }

func (v passEnvValue) list(names *[]string) listValue {
	return listValue{names, "a list of names of variables", true, checkEnvPattern}
}

// update sets the list to the names that read stores. After an error, read stores nothing, and the
// list is unchanged.
func (v passEnvValue) update(read func(listValue)) {
	var names []string
	read(v.list(&names))
	if slices.Contains(names, "*") {
		*v.p = nil
	} else if names != nil {
		*v.p = &names
	}
}

func (v passEnvValue) set(n *node, r report)       { v.update(func(l listValue) { l.set(n, r) }) }
func (v passEnvValue) parse(text string, r report) { v.update(func(l listValue) { l.parse(text, r) }) }
func (v passEnvValue) allowed() string             { return v.list(nil).allowed() }

func (v passEnvValue) literal() string {
	if *v.p == nil {
		return list([]string{"*"})
	}
	return list(**v.p)
}

func checkEnvPattern(text string) (problem, remedy string) {
	switch {
	case text == "" || strings.ContainsFunc(text, func(r rune) bool { return r == '=' || r == ',' || r == ' ' || !unicode.IsGraphic(r) }):
		return "is not the name of a variable", `write a list such as ["LOG_LEVEL", "APP_*"]`
	case strings.Contains(strings.TrimSuffix(text, "*"), "*"):
		return "has a * before its end", `only a prefix can be matched, as in "APP_*"`
	}
	return "", ""
}
