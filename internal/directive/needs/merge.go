package needs

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/distkit/dist/requirement"
)

// A Conflict is a word on which a directive and a requirement call disagree.
type Conflict struct {
	Word      string // WordNodes, ...
	Group     string // whose; "" if the test names none
	Directive string // what the directive says, as a word of it: "nodes=3"
	Call      string // what the call says, likewise
}

func (c *Conflict) Error() string {
	of := ""
	if c.Group != "" {
		of = "group " + c.Group + ": "
	}
	if c.Word == WordNodes {
		return fmt.Sprintf("%sthe directive says %s, the call asks for more: %s", of, c.Directive, c.Call)
	}
	return fmt.Sprintf("%sthe directive says %s, the call %s", of, c.Directive, c.Call)
}

// Merge combines what a test's directive says with what one requirement call
// says. What only one of them names is taken from it. What both name must
// agree, ports in any order; nodes alone may differ: the directive is then the
// upper bound of a size that the call computed. The error is a *Conflict, and
// the result is still the best that could be made of the two.
func Merge(directive, call requirement.Requirement) (requirement.Requirement, error) {
	if directive.Groups != nil || call.Groups != nil {
		return mergeGroups(directive, call)
	}
	r := or(call, directive)
	var conflict error
	for _, w := range Words {
		d, c := w.Value(&directive), w.Value(&call)
		if d == nil || c == nil || w.Name == WordNodes && call.Nodes <= directive.Nodes {
			continue
		}
		w.Set(&r, d)
		if conflict == nil && !w.Same(&directive, &call) {
			conflict = &Conflict{Word: w.Name, Directive: w.text(d), Call: w.text(c)}
		}
	}
	if conflict == nil && checkMin(directive) == nil && checkMin(call) == nil && checkMin(r) != nil {
		// One names the size, the other a minimum above it.
		if call.Nodes != 0 && directive.Min > call.Nodes {
			conflict = &Conflict{Word: WordMin, Directive: word(WordMin, directive.Min), Call: word(WordNodes, call.Nodes)}
		} else {
			conflict = &Conflict{Word: WordMin, Directive: word(WordNodes, directive.Nodes), Call: word(WordMin, call.Min)}
		}
	}
	r.Ports = slices.Clone(r.Ports)
	return r, conflict
}

func word(name string, n int) string { return name + "=" + strconv.Itoa(n) }

// WithDefault is r completed from the package's default, which is for
// requirements that name no size and no group, and leaves all others as they are.
func WithDefault(r requirement.Requirement, def requirement.Requirement) requirement.Requirement {
	if r.Nodes != 0 || r.Groups != nil {
		return r
	}
	r = or(r, def)
	if r.Groups = slices.Clone(def.Groups); r.Groups != nil {
		args, env := r.Args, r.Env
		r.Args, r.Env = nil, nil
		give(&r, args, env)
	}
	r.Ports = slices.Clone(r.Ports)
	return r
}

// or takes what r does not name from o. A word without a value holds if either
// has it: there is no way to say its opposite.
func or(r requirement.Requirement, o requirement.Requirement) requirement.Requirement {
	for _, w := range Words {
		if w.Value(&r) == nil {
			w.Set(&r, w.Value(&o))
		}
	}
	return r
}

// Join is the one requirement that stands for several calls of one test, on
// different paths or in different subtests: the largest size, and beyond that
// only what all of them say. [Merge] of the result with any one of the calls
// is therefore free of conflict, and gives that call what it asks for.
func Join(a, b requirement.Requirement) requirement.Requirement {
	if a.Groups != nil || b.Groups != nil {
		j := Join(ofTest(a), ofTest(b))
		j.Shared = a.Shared && b.Shared
		j.Groups = joinGroups(a.Groups, b.Groups)
		return j
	}
	var j requirement.Requirement
	for _, w := range Words {
		if w.Same(&a, &b) {
			w.Set(&j, w.Value(&a))
		}
	}
	j.Ports = slices.Clone(j.Ports)
	j.Embedded = j.Embedded || a.Embedded && namesNothing(b) || b.Embedded && namesNothing(a)
	if j.Nodes = max(a.Nodes, b.Nodes); j.Nodes != 0 {
		// One that names only a minimum may need more than the other's size.
		j.Nodes = max(j.Nodes, a.Min, b.Min)
	}
	if checkMin(a) != nil || checkMin(b) != nil {
		j.Min = 0
	}
	if a.Program != b.Program { // the result would stand for shared nodes of the test binary
		j.Shared = false
	}
	return j
}

// namesNothing reports whether r is that of a bare call, as by which a test gets the cluster of its harness.
func namesNothing(r requirement.Requirement) bool { return Equal(r, requirement.Requirement{}) }
