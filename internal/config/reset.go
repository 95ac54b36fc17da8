package config

// setRequest reads the table of a reset that is a request over a connection.
func (v resetValue) setRequest(n *node, r report) {
	const form = `write { port = "client", send = "FLUSHALL\r\n", expect = '\+OK' }`
	reset, ok := Reset{Mode: "send"}, true
	keys := map[string]textValue{
		"port":   {&reset.Port, "the name of a port", checkName},
		"send":   {&reset.Send, "a text", checkText},
		"expect": {&reset.Expect, "a regular expression", checkRegexp},
	}
	for _, m := range n.members {
		bad := func(_ pos, problem, remedy string) {
			r(m.value.at, "has "+m.name+", which "+problem, remedy)
			ok = false
		}
		if value, known := keys[m.name]; known {
			value.set(m.value, bad)
		} else {
			bad(pos{}, "is unknown", form)
		}
	}
	switch {
	case !ok:
	case reset.Port == "" || reset.Send == "" || reset.Expect == "":
		r(pos{}, "needs port, send and expect", form)
	default:
		*v.p = reset
	}
}
