package config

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
