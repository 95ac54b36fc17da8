package config

import "strings"

// An inputsValue is the value of the key inputs, where an empty list differs from none.
type inputsValue struct{ p **[]string }

func (v inputsValue) list(items *[]string) listValue {
	return listValue{items, "a list of paths and variables", true, checkInput}
}

// update sets the list to what read stores, which is nothing after an error.
func (v inputsValue) update(read func(listValue)) {
	var items []string
	if read(v.list(&items)); items != nil {
		*v.p = &items
	}
}

func (v inputsValue) set(n *node, r report)       { v.update(func(l listValue) { l.set(n, r) }) }
func (v inputsValue) parse(text string, r report) { v.update(func(l listValue) { l.parse(text, r) }) }
func (v inputsValue) allowed() string             { return v.list(nil).allowed() }

func (v inputsValue) literal() string {
	if *v.p == nil {
		return ""
	}
	return list(**v.p)
}

// isVariable tells "$MODE" from a path, which may be "$HOME/conf".
func isVariable(input string) bool {
	return strings.HasPrefix(input, "$") && !strings.Contains(input, "/")
}

func checkInput(text string) (problem, remedy string) {
	switch {
	case isVariable(text) && (text == "$" || strings.ContainsAny(text[1:], "${}()*=, ")):
		return "is not the name of a variable", `list each variable as in "$LOG_LEVEL"`
	case strings.ContainsAny(text, "*?") || strings.Contains(text, "{{"):
		return "is a pattern or a template", "name a file or a whole directory, relative to " + FileName
	}
	return checkFileName(text)
}

// resolveInputs makes the paths of inputs absolute. They need not exist yet.
func (l *loader) resolveInputs(p *Program, key string) {
	if p.Inputs == nil {
		return
	}
	for i, input := range *p.Inputs {
		if !isVariable(input) {
			(*p.Inputs)[i] = l.absolute(key, input)
		}
	}
}
