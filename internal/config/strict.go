package config

import "errors"

// strictAll is the value of the key strict that sets [Config.StrictAll].
const strictAll = "all"

// A strictValue is the value of the key strict: a boolean, or "all".
type strictValue struct{ on, all *bool }

func (v strictValue) set(n *node, r report) {
	switch {
	case n.kind == kindBool, n.kind == kindString && n.text == strictAll:
		v.parse(n.text, r)
	default:
		wrongKind(n, v, r)
	}
}

func (v strictValue) parse(text string, r report) {
	*v.all = text == strictAll
	if *v.all {
		*v.on = true
		return
	}
	boolValue{v.on}.parse(text, func(at pos, problem, _ string) { r(at, problem, mustBe(v)) })
}

func (v strictValue) literal() string {
	if *v.all {
		return spellString(strictAll)
	}
	return boolValue{v.on}.literal()
}

func (v strictValue) allowed() string { return `true, false or "all"` }

// IsStrictAll reports whether a value of DIST_STRICT is "all". It is for a command that has no configuration.
func IsStrictAll(text string) (isAll bool, err error) {
	if text != "" {
		v := strictValue{new(bool), &isAll}
		v.parse(text, func(pos, string, string) {
			err = errors.New("DIST_STRICT=" + text + " is not valid: it must be " + v.allowed())
		})
	}
	return isAll, err
}
