package analyzer

import (
	"fmt"
	"slices"
	"strings"
)

// requires is the fact that a function gets to requirement calls, so that tests
// of other packages that call it are known to need a cluster.
type requires struct {
	At    string // where the function is declared, see step
	Needs []need
	Later bool // it only names, or has as literals, what gets there, to be run later
}

func (*requires) AFact() {}

func (f *requires) String() string {
	var texts []string
	for i := range f.Needs {
		n := &f.Needs[i]
		var words []string
		for _, step := range n.Path {
			words = append(words, step.Name)
		}
		texts = append(texts, strings.Join(append(words, n.Text), ": "))
	}
	return fmt.Sprintf("requires(%s)", strings.Join(texts, "; "))
}

// isRegistered is the fact that a function is registered by its own package.
type isRegistered struct{}

func (*isRegistered) AFact()         {}
func (*isRegistered) String() string { return "registered" }

// networkFaults is the fact that a function may inject network faults. The
// clusters of tests that get to it are prepared for them.
type networkFaults struct{}

func (*networkFaults) AFact()         {}
func (*networkFaults) String() string { return "network faults" }

// diskFaults is the fact that a function may take nodes' power, or have their disks fail.
type diskFaults struct{}

func (*diskFaults) AFact()         {}
func (*diskFaults) String() string { return "disk faults" }

// otherFaults is the fact that a function may inject faults, but none of those two kinds.
type otherFaults struct{}

func (*otherFaults) AFact()         {}
func (*otherFaults) String() string { return "other faults" }

// servesValues is the fact that a function may give Serve or Do a function of its caller's.
type servesValues struct{}

func (*servesValues) AFact()         {}
func (*servesValues) String() string { return "serves values" }

func (p *planPass) exportFacts() {
	serving := p.leadingTo(func(fn *function) bool {
		return p.callsServer(fn) || slices.ContainsFunc(p.uses, func(u use) bool { return u.fn == fn && p.servesValue(u) })
	})
	for _, fn := range p.funcs {
		if fn.kind != 0 || fn.obj == nil || isDistPath(p.pass.Pkg.Path()) {
			continue
		}
		if serving[fn] {
			p.pass.ExportObjectFact(fn.obj, new(servesValues))
		}
		if p.parts(fn) {
			p.pass.ExportObjectFact(fn.obj, new(networkFaults))
		}
		if p.spoils(fn) {
			p.pass.ExportObjectFact(fn.obj, new(diskFaults))
		}
		if p.injecting()[fn] && !p.parts(fn) && !p.spoils(fn) {
			p.pass.ExportObjectFact(fn.obj, new(otherFaults))
		}
		var fact requires
		var kinds []*reached
		for _, r := range fn.reached {
			// One of a kind is enough: what counts is what it asks for.
			if !slices.ContainsFunc(kinds, r.same) {
				kinds = append(kinds, r)
				fact.Needs = append(fact.Needs, need{r.options, p.path(r), r.Text})
			}
		}
		if fact.Needs != nil {
			fact.At = p.declaredAt(fn)
			fact.Later = !slices.ContainsFunc(p.callsOf(fn), func(e *edge) bool {
				return p.atOnce(e, map[*function]bool{fn: true})
			})
			p.pass.ExportObjectFact(fn.obj, &fact)
		}
	}
	for _, u := range p.uses {
		if !u.registers() {
			continue
		}
		if obj := p.plainFunc(u.call.Args[0]); obj != nil && obj.Pkg() == p.pass.Pkg && obj.Signature().TypeParams() == nil {
			p.pass.ExportObjectFact(obj, new(isRegistered))
		}
	}
}
