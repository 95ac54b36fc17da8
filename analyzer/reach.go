package analyzer

import (
	"cmp"
	"fmt"
	"go/types"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// A reached is a requirement call that a function gets to.
type reached struct {
	requirement.Requirement          // what the call asks for, with what it is given on the way
	Dynamic                 bool     // its size is not constant
	Open                    bool     // another of its options is not
	options                 []option // all that makes up these
	*need                            // the call as it stands
	step                    *edge    // in the function itself
	next                    *reached // from there, in another function of this package; nil if there is none between
	last                    *edge    // the step in this package that is nearest to the call
}

// newReached adds up options. As for package dist, ports add up and of all else
// the last one counts.
func newReached(options []option, n *need, step *edge, next *reached) *reached {
	r := &reached{options: options, need: n, step: step, next: next, last: step}
	if next != nil {
		r.last = next.last
	}
	for _, o := range options {
		if o.Group != "" {
			inner := newReached(o.Inner, n, nil, nil)
			r.Groups = append(r.Groups, needs.GroupOf(o.Group, inner.Requirement))
			r.Dynamic, r.Open = r.Dynamic || inner.Dynamic, r.Open || inner.Open
			continue
		}
		if o.isParam() || o.Unknown {
			if o.Word == needs.WordNodes || o.Word == "" {
				r.Nodes, r.Dynamic = 0, true
			}
			r.Open = r.Open || o.Word != needs.WordNodes
			continue
		}
		if o.Nodes != 0 {
			r.Nodes, r.Dynamic = o.Nodes, false
		}
		r.Min = cmp.Or(o.Min, r.Min)
		r.Program = cmp.Or(o.Program, r.Program)
		r.Timeout = cmp.Or(o.Timeout, r.Timeout)
		for _, p := range o.Ports {
			if !slices.Contains(r.Ports, p) {
				r.Ports = append(r.Ports, p)
			}
		}
		r.Late = r.Late || o.Late
		r.Embedded = r.Embedded || o.Embedded
		r.Reuse = r.Reuse || o.Reuse
		r.Shared = r.Shared || o.Shared
		r.Optional = r.Optional || o.Optional
	}
	return r
}

// same reports whether two calls ask for the same, whoever their callers are.
func (r *reached) same(o *reached) bool {
	return needs.Equal(r.Requirement, o.Requirement) && r.Dynamic == o.Dynamic && r.Open == o.Open &&
		(!slices.ContainsFunc(r.options, option.isParam) && !slices.ContainsFunc(o.options, option.isParam) ||
			slices.EqualFunc(r.options, o.options, sameOption))
}

func sameOption(a, b option) bool {
	return a.Word == b.Word && a.Param == b.Param && a.Unknown == b.Unknown && needs.Equal(a.Requirement, b.Requirement) &&
		a.Group == b.Group && slices.EqualFunc(a.Inner, b.Inner, sameOption)
}

// direct reports whether the function itself makes the call.
func (r *reached) direct() bool { return r.step.need != nil }

// path returns the functions on the way to the call.
func (s *source) path(r *reached) []step {
	var path []step
	for ; r.next != nil; r = r.next {
		next := s.byObj[r.step.callee]
		told := slices.ContainsFunc(next.reached, func(r *reached) bool { return slices.ContainsFunc(r.options, option.isParam) })
		path = append(path, step{s.nameOf(r.step, told), s.declaredAt(next)})
	}
	if r.direct() {
		return path
	}
	fact := s.needsOf(r.step.callee)
	told := slices.ContainsFunc(fact.Needs, func(n need) bool { return slices.ContainsFunc(n.Options, option.isParam) })
	return slices.Concat(path, []step{{s.nameOf(r.step, told), fact.At}}, r.Path)
}

// why tells the way to the call.
func (s *source) why(r *reached) string {
	var b strings.Builder
	for _, step := range s.path(r) {
		b.WriteString("calls " + step.Name)
		if path.Dir(step.At) != s.pass.Pkg.Path() {
			b.WriteString(" (" + s.nearby(step.At) + ")")
		}
		b.WriteString(", which ")
	}
	b.WriteString("calls " + r.Text)
	return b.String()
}

// maxVariants bounds in how many variants, by what it is given on the way, a
// function gets to one call. Beyond that what it is given counts as unknown.
const maxVariants = 32

// findReached finds the requirement calls that each function gets to, nearest
// first and in source order: first those it makes, then those that what it calls
// makes, and so on. Naming a function counts as calling it: t.Run(name,
// testRestart) does, and nobody names a function that takes a testing.TB for
// another reason. Calls of function values and interface methods lead nowhere.
func (p *planPass) findReached() {
	found := make(map[*function][]*reached)
	for _, fn := range p.funcs {
		for i := range fn.edges {
			e := &fn.edges[i]
			if e.need != nil {
				found[fn] = append(found[fn], newReached(e.need.Options, e.need, e, nil))
			} else if fact := p.needsOf(e.callee); fact != nil {
				for i := range fact.Needs {
					n := &fact.Needs[i]
					found[fn] = append(found[fn], newReached(p.given(fn, e, n.Options), n, e, nil))
				}
			}
		}
	}
	for len(found) > 0 {
		for fn, calls := range found {
			fn.reached = append(fn.reached, calls...)
		}
		further := make(map[*function][]*reached)
		for _, fn := range p.funcs {
			for i := range fn.edges {
				e := &fn.edges[i]
				for _, next := range found[p.byObj[e.callee]] {
					if r := p.from(fn, e, next, further[fn]); r != nil {
						further[fn] = append(further[fn], r)
					}
				}
			}
		}
		found = further
	}
}

// from is next, which the callee of e gets to, as fn gets there by e; nil if it
// does so already, in fn.reached or in also.
func (p *planPass) from(fn *function, e *edge, next *reached, also []*reached) *reached {
	var variants []*reached
	for _, r := range slices.Concat(fn.reached, also) {
		if r.last == next.last && r.need == next.need {
			variants = append(variants, r)
		}
	}
	r := newReached(p.given(fn, e, next.options), next.need, e, next)
	if len(variants) >= maxVariants {
		r = newReached(p.given(fn, &edge{callee: e.callee}, next.options), next.need, e, next)
	}
	if slices.ContainsFunc(variants, r.same) {
		return nil
	}
	return r
}

// nameOf is how to call the function that e leads to in a text: newCluster,
// suite.newCluster, clustertest.New; with the arguments if they say something
// about the requirement: newCluster(t, 3).
func (s *source) nameOf(e *edge, withArgs bool) string {
	fn := e.callee
	name := fn.Name()
	if recv := fn.Signature().Recv(); recv != nil {
		t := types.Unalias(recv.Type())
		if p, ok := t.(*types.Pointer); ok {
			t = types.Unalias(p.Elem())
		}
		if named, ok := t.(*types.Named); ok {
			name = named.Obj().Name() + "." + name
		}
	}
	if fn.Pkg() != s.pass.Pkg {
		name = fn.Pkg().Name() + "." + name
	}
	if withArgs && e.call != nil {
		if text := s.argsText(e.call); len(text) <= 82 { // a longer one is of no use
			name += text
		}
	}
	return name
}

// declaredAt is where fn is declared, in a form that is the same on every
// machine: import path/file.go:line.
func (s *source) declaredAt(fn *function) string {
	pos := s.pass.Fset.Position(fn.decl.Name.Pos())
	return fmt.Sprintf("%s:%d", path.Join(s.pass.Pkg.Path(), filepath.Base(pos.Filename)), pos.Line)
}

// nearby shortens a place in this package's module to what follows the module's
// path.
func (s *source) nearby(at string) string {
	if m := s.pass.Module; m != nil {
		if rest, ok := strings.CutPrefix(at, m.Path+"/"); ok {
			return rest
		}
	}
	return at
}
