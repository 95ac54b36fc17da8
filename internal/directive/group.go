package directive

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// Together combines the directives above one test, or above a package clause, into one requirement.
// If there are several directives, or if one names a group, each describes a group of nodes. Words
// that apply to the whole test may appear in any of them.
func Together(all []*Directive) (requirement.Requirement, []*Error) {
	if len(all) == 0 {
		return requirement.Requirement{}, nil
	}
	groups := slices.ContainsFunc(all, func(d *Directive) bool { return d.Group != "" || len(all) > 1 && d.name() != "" })
	if !groups {
		var errs []*Error
		for _, d := range all[1:] {
			errs = append(errs, d.mistake(SecondDirective, "", "there is already a dist directive: put all words on one line, or name the group that each directive describes: group=NAME"))
		}
		return all[0].Requirement, errs
	}
	var r requirement.Requirement
	var errs []*Error
	for _, d := range all {
		ofNodes := false
		for _, w := range d.Words {
			word, _ := needs.Lookup(w.Name)
			switch {
			case word.OfNodes():
				ofNodes = true
			case word.Value(&r) != nil:
				errs = append(errs, d.mistake(RepeatedWord, w.Name, "%s applies to the whole test, and another of its directives already sets it", w.Name))
			default:
				word.Set(&r, word.Value(&d.Requirement))
			}
		}
		name := d.name()
		switch {
		case !ofNodes:
			continue
		case name == "":
			errs = append(errs, d.mistake(SecondDirective, "", "the test has several groups of nodes: name this one, too: group=NAME"))
			continue
		case needs.CheckGroup(name) != nil: // a program's name may begin with a digit
			errs = append(errs, d.mistake(BadValue, needs.WordProgram, "%q is not a valid group name: add group=NAME", name))
			continue
		case slices.ContainsFunc(r.Groups, func(g requirement.Group) bool { return strings.EqualFold(g.Name, name) }):
			errs = append(errs, d.mistake(BadValue, needs.WordGroup, "there is a group %s already: group names must differ by more than case", name))
			continue
		case d.Requirement.Nodes == 0:
			errs = append(errs, d.mistake(BadValue, "", "group %s names no size: add nodes=N", name))
			d.Requirement.Nodes = cmp.Or(d.Requirement.Min, 1)
		}
		r.Groups = append(r.Groups, needs.GroupOf(name, d.Requirement))
	}
	return r, errs
}

// name returns the name of the group that d describes, which defaults to the name of its program.
func (d *Directive) name() string { return cmp.Or(d.Group, d.Requirement.Program) }

// mistake returns an Error about one word of d, or about all of d if it has no such word.
func (d *Directive) mistake(code Code, word, format string, args ...any) *Error {
	e := &Error{Pos: d.Pos, End: d.End, Code: code, Message: fmt.Sprintf(format, args...)}
	if w, ok := d.Find(word); ok {
		e.Pos, e.End = w.Pos, w.End
	}
	return e
}
