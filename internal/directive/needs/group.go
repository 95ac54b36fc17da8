package needs

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/requirement"
)

// Part returns the group's needs as a Requirement of their own.
func Part(g requirement.Group) requirement.Requirement {
	return requirement.Requirement{Nodes: g.Nodes, Min: g.Min, Program: g.Program, Ports: g.Ports, Late: g.Late, LateNodes: g.LateNodes, Embedded: g.Embedded, Args: g.Args, Env: g.Env}
}

// GroupOf returns a group with the given name, and with r's requirements for nodes.
func GroupOf(name string, r requirement.Requirement) requirement.Group {
	return requirement.Group{Name: name, Nodes: r.Nodes, Min: r.Min, Program: r.Program, Ports: slices.Clone(r.Ports), Late: r.Late, LateNodes: r.LateNodes, Embedded: r.Embedded, Args: r.Args, Env: r.Env}
}

// FindGroup returns the group with the given name, if there is one.
func FindGroup(r requirement.Requirement, name string) (requirement.Group, bool) {
	i := slices.IndexFunc(r.Groups, func(g requirement.Group) bool { return g.Name == name })
	if i < 0 {
		return requirement.Group{}, false
	}
	return r.Groups[i], true
}

// Programs returns the names of the programs that nodes run, in the order of the groups.
func Programs(r requirement.Requirement) []string {
	var names []string
	for _, g := range append([]requirement.Group{{Program: r.Program}}, r.Groups...) {
		if g.Program != "" && !slices.Contains(names, g.Program) {
			names = append(names, g.Program)
		}
	}
	return names
}

// RunsPrograms reports whether all nodes run programs, and none the test binary.
func RunsPrograms(r requirement.Requirement) bool {
	if r.Groups == nil {
		return r.Program != ""
	}
	return !slices.ContainsFunc(r.Groups, func(g requirement.Group) bool { return g.Program == "" })
}

// Embeds reports whether any node is embedded.
func Embeds(r requirement.Requirement) bool {
	return r.Embedded || slices.ContainsFunc(r.Groups, func(g requirement.Group) bool { return g.Embedded })
}

// groupNames returns the names of the groups, for messages.
func groupNames(r requirement.Requirement) string {
	var names []string
	for _, g := range r.Groups {
		names = append(names, g.Name)
	}
	return strings.Join(names, ", ")
}

// ofTest returns the part of r that applies to the whole test, not to nodes.
func ofTest(r requirement.Requirement) requirement.Requirement {
	r.Groups, r.Nodes, r.Min, r.Program, r.Ports, r.Late, r.Args, r.Env = nil, 0, 0, "", nil, false, nil, nil
	r.LateNodes, r.Embedded = 0, false
	return r
}

// ofNodes returns the part of r that applies to nodes outside any group.
func ofNodes(r requirement.Requirement) requirement.Requirement { return Part(GroupOf("", r)) }

// groupDirectives returns a directive for each group. The first directive also has the words that
// apply to the whole test.
func groupDirectives(r requirement.Requirement) []string {
	var all []string
	about := ofTest(r)
	for _, g := range r.Groups {
		all = append(all, words(or(about, Part(g)), g.Name))
		about = requirement.Requirement{}
	}
	return all
}

// mergeGroups implements Merge when the directive or the call names groups. Both must name the same
// groups, but the call may omit some. Arguments and variables without a group apply to all
// programs.
func mergeGroups(directive, call requirement.Requirement) (requirement.Requirement, error) {
	r, err := Merge(ofTest(directive), ofTest(call))
	conflict := func(c *Conflict) {
		if err == nil {
			err = c
		}
	}
	switch d, c := words(ofNodes(directive), ""), words(ofNodes(call), ""); {
	case directive.Groups == nil:
		r.Groups = slices.Clone(call.Groups)
		give(&r, call.Args, call.Env)
		if d != "" {
			conflict(&Conflict{Word: WordGroup, Directive: d + " without a group", Call: WordGroup + "=" + groupNames(call)})
		}
		return r, err
	case call.Groups == nil && c != "":
		conflict(&Conflict{Word: WordGroup, Directive: WordGroup + "=" + groupNames(directive), Call: c + " without a group"})
	}
	for _, g := range directive.Groups {
		part := Part(g)
		if c, ok := FindGroup(call, g.Name); ok {
			merged, e := Merge(part, Part(c))
			part = merged
			if c := (*Conflict)(nil); errors.As(e, &c) {
				c.Group = g.Name
				conflict(c)
			}
		}
		r.Groups = append(r.Groups, GroupOf(g.Name, part))
	}
	for _, g := range call.Groups {
		if _, ok := FindGroup(directive, g.Name); !ok {
			conflict(&Conflict{Word: WordGroup, Directive: WordGroup + "=" + groupNames(directive), Call: WordGroup + "=" + g.Name})
		}
	}
	give(&r, call.Args, call.Env)
	return r, err
}

// give adds arguments and variables to the programs of all groups, before each group's own. If no
// group runs a program, r keeps them, which makes r invalid.
func give(r *requirement.Requirement, args, env []string) {
	given := false
	for i, g := range r.Groups {
		if g.Program != "" {
			r.Groups[i].Args, r.Groups[i].Env = slices.Concat(args, g.Args), slices.Concat(env, g.Env)
			given = true
		}
	}
	if !given {
		r.Args, r.Env = args, env
	}
}

// joinGroups implements Join for the groups of two calls. The result has the groups of both.
func joinGroups(a, b []requirement.Group) []requirement.Group {
	joined := slices.Clone(a)
	for _, g := range b {
		i := slices.IndexFunc(joined, func(j requirement.Group) bool { return j.Name == g.Name })
		if i < 0 {
			joined = append(joined, g)
			continue
		}
		joined[i] = GroupOf(g.Name, Join(Part(joined[i]), Part(g)))
	}
	return joined
}

// Spread returns the size of each group in a cluster of n nodes. If n is less than the groups ask
// for, the last group gives up nodes first, down to its Min.
func Spread(r requirement.Requirement, n int) []int {
	sizes := make([]int, len(r.Groups))
	missing := -n
	for i, g := range r.Groups {
		sizes[i] = g.Nodes
		missing += g.Nodes
	}
	for i, g := range slices.Backward(r.Groups) {
		if missing <= 0 {
			break
		}
		if g.Min > 0 {
			less := min(missing, g.Nodes-g.Min)
			sizes[i] -= less
			missing -= less
		}
	}
	return sizes
}

// validateGroups returns an error if r's groups are invalid.
func validateGroups(r requirement.Requirement) error {
	if words := words(ofNodes(r), ""); words != "" {
		return fmt.Errorf("%s belongs to none of the groups %s: name its group", words, groupNames(r))
	}
	if len(r.Args)+len(r.Env) > 0 {
		return fmt.Errorf("arguments and variables need a %s: none of the groups %s has one", WordProgram, groupNames(r))
	}
	total := 0
	for i, g := range r.Groups {
		if err := CheckGroup(g.Name); err != nil {
			return err
		}
		if slices.ContainsFunc(r.Groups[:i], func(other requirement.Group) bool { return strings.EqualFold(other.Name, g.Name) }) {
			return fmt.Errorf("two groups are called %s: group names must differ by more than case", g.Name)
		}
		if g.Nodes == 0 {
			return fmt.Errorf("group %s names no size: add %s=N", g.Name, WordNodes)
		}
		part := Part(g)
		part.Late = false
		if err := Validate(part); err != nil {
			return fmt.Errorf("group %s: %w", g.Name, err)
		}
		if r.Shared && (g.Late || g.LateNodes > 0) {
			return fmt.Errorf("group %s has %s nodes, and a %s test cannot start a node that others use", g.Name, WordLate, WordShared)
		}
		total += g.Nodes
	}
	if !slices.ContainsFunc(r.Groups, func(g requirement.Group) bool { return !g.Late }) {
		return fmt.Errorf("all groups are %s: one of them has to start", WordLate)
	}
	if total > MaxNodes {
		return fmt.Errorf("%d nodes in all: a cluster has at most %d", total, MaxNodes)
	}
	return nil
}

// Waiting returns how many of the last nodes of a group of this size do not start with the others.
func Waiting(g requirement.Group, size int) int {
	if g.Late {
		return size
	}
	return min(g.LateNodes, size)
}
