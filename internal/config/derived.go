package config

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A DerivedPort is a port whose number a program computes from another: "client + 10000".
type DerivedPort struct {
	Base   string // the name of a port that is not derived itself
	Offset int    // not 0; may be negative
}

// parseDerived reads "client + 10000". Names may contain hyphens, so the last sign is the operator.
func parseDerived(text string) (d DerivedPort, ok bool) {
	i := strings.LastIndexAny(text, "+-")
	if i < 0 {
		return d, false
	}
	offset, err := strconv.ParseUint(strings.TrimSpace(text[i+1:]), 10, 16)
	d = DerivedPort{strings.TrimSpace(text[:i]), int(offset)}
	if text[i] == '-' {
		d.Offset = -d.Offset
	}
	return d, err == nil && offset != 0 && d.Base != ""
}

// A derivedValue is the table derived_ports.
type derivedValue struct{ p *map[string]DerivedPort }

func (v derivedValue) set(n *node, r report) {
	if n.kind != kindTable {
		wrongKind(n, v, r)
		return
	}
	all := make(map[string]DerivedPort)
	for _, m := range n.members {
		d, ok := parseDerived(m.value.text)
		if !ok || m.value.kind != kindString {
			r(m.value.at, "has "+m.value.String()+" for port "+quote(m.name), `write another port and an offset from 1 to 65535: "client + 10000" or "client - 1"`)
			return
		}
		all[m.name] = d
	}
	*v.p = all
}

func (v derivedValue) parse(text string, r report) { parseTOML(text, v, r) }
func (v derivedValue) allowed() string             { return `a table such as { bus = "client + 10000" }` }

func (v derivedValue) literal() string {
	texts := make(map[string]string)
	for name, d := range *v.p {
		texts[name] = fmt.Sprintf("%s%+d", d.Base, d.Offset)
	}
	return inlineTable(texts)
}

// checkDerived checks derived_ports against ports.
func (l *loader) checkDerived(p *Program, key string, section pos) {
	seen := make(map[DerivedPort]string)
	for _, name := range slices.Sorted(maps.Keys(p.DerivedPorts)) {
		d := p.DerivedPorts[name]
		l.checkPort(key, section, name, p.Ports)
		l.checkPort(key, section, d.Base, p.Ports)
		if _, chained := p.DerivedPorts[d.Base]; chained {
			l.failKey(key, section, "derives "+quote(name)+" from "+quote(d.Base)+", which is derived itself", "name a port that is not")
		} else if other, ok := seen[d]; ok {
			l.failKey(key, section, "gives "+quote(other)+" and "+quote(name)+" the same number", "use different offsets")
		}
		seen[d] = name
	}
}
