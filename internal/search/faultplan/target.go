package faultplan

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A Target stands for some nodes. It is resolved when its step is triggered:
//
//	node-2          that node
//	all             all nodes
//	leader          the holder of a role that the test has defined
//	former leader   the holder before that one; the same if there was none
//	leader+1        the node after it in its group, wrapping around
//	not leader      all other nodes
//
// The last two also take a node's name, or a former holder.
type Target string

// All is the Target of all nodes that were passed to Faults.
const All Target = "all"

// These targets can only be ends of links. Each has two words, so that it cannot be the name of a role.
const (
	Dependencies Target = "the dependencies" // the groups that the nodes passed to Faults start after or dial
	Client       Target = "the client"       // the test's own connections
)

// These targets are the ends of the message that the latest step has caught. They stand for no node if that step has missed.
const (
	Sender   Target = "the sender"
	Receiver Target = "the receiver"
)

// isPhrase reports whether the target is one of the constants with two words.
func (t Target) isPhrase() bool { return t.IsOutside() || t == Sender || t == Receiver }

// IsOutside reports whether the target is Dependencies or Client, which [Cluster.Resolve] leaves to its caller.
func (t Target) IsOutside() bool { return t == Dependencies || t == Client }

// A reference is a parsed Target.
type reference struct {
	not, former bool
	name        string
	offset      int
}

var targetSyntax = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(not )?(former )?([^\s+]+)(?:\+([1-9]\d{0,3}))?$`)
})

func (t Target) parse() (reference, error) {
	if t.isPhrase() {
		return reference{name: string(t)}, nil
	}
	m := targetSyntax().FindStringSubmatch(string(t))
	if m == nil || m[3] == string(All) && t != All {
		return reference{}, fmt.Errorf(`%q is not a target: write a node's name, "all", or a role, as in "leader", "former leader", "leader+1" and "not leader"`, t)
	}
	offset, _ := strconv.Atoi(m[4])
	return reference{m[1] != "", m[2] != "", m[3], offset}, nil
}

// A Cluster lists the nodes and roles that steps can refer to.
type Cluster struct {
	Nodes []string
	Roles []string
}

// CheckRole refuses a name that would make targets ambiguous.
func (c Cluster) CheckRole(name string) error {
	if r, err := Target(name).parse(); err != nil || r.name != name || Target(name) == All || Target(name).isPhrase() {
		return fmt.Errorf(`a role cannot be called %q: use one word, such as "leader"`, name)
	}
	if slices.Contains(c.Nodes, name) || slices.Contains(c.Roles, name) {
		return fmt.Errorf("there is a node or role %q already: choose another name", name)
	}
	return nil
}

// Fits returns an error if a valid step names a node or role that the cluster lacks.
func (c Cluster) Fits(s Step) error {
	for _, t := range slices.Concat(s.Nodes, s.Peers) {
		r, _ := t.parse()
		if t != All && !t.isPhrase() && !slices.Contains(c.Roles, r.name) && (r.former || !slices.Contains(c.Nodes, r.name)) {
			return fmt.Errorf("the test has no node or role %q: it has %s", t, strings.Join(slices.Concat(c.Nodes, c.Roles), ", "))
		}
	}
	for _, role := range []string{s.On.New, s.Until.New} {
		if role != "" && !slices.Contains(c.Roles, role) {
			return fmt.Errorf("the test has no role %q: pass explore.Role to Faults", role)
		}
	}
	return nil
}

// Uses reports whether a step's targets or events refer to a role.
func (s Step) Uses(role string) bool {
	return s.On.New == role || s.Until.New == role || slices.ContainsFunc(slices.Concat(s.Nodes, s.Peers), func(t Target) bool {
		r, _ := t.parse()
		return r.name == role
	})
}

// Resolve returns the nodes that some targets stand for, in the cluster's order. The targets must have passed Fits. holder
// returns "" if a role has no holder, and such a target stands for no node. Sender and Receiver count as roles.
func (c Cluster) Resolve(targets []Target, holder func(role string, former bool) string) []string {
	chosen := make(map[string]bool)
	for _, t := range targets {
		if t == All {
			return slices.Clone(c.Nodes)
		}
		r, _ := t.parse()
		node := r.name
		if slices.Contains(c.Roles, r.name) || t == Sender || t == Receiver {
			node = holder(r.name, r.former)
		}
		if !slices.Contains(c.Nodes, node) {
			continue
		}
		node = c.after(node, r.offset)
		for _, n := range c.Nodes {
			chosen[n] = chosen[n] || (n == node) != r.not
		}
	}
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n string) bool { return !chosen[n] })
}

// Plain returns a copy of a step in which no target is relative to a node: "node-1" for "node-2+2".
func (c Cluster) Plain(s Step) Step { return s.retargeted(c.plain) }

func (c Cluster) plain(t Target) Target {
	r, _ := t.parse()
	if r.offset == 0 || !slices.Contains(c.Nodes, r.name) {
		return t
	}
	if r.not {
		return Target("not " + c.after(r.name, r.offset))
	}
	return Target(c.after(r.name, r.offset))
}

// Rotate returns a copy of a step in which each node is replaced with the one so many places after it in its group.
func (c Cluster) Rotate(s Step, places int) Step {
	return s.retargeted(func(t Target) Target {
		t = c.plain(t)
		if r, _ := t.parse(); slices.Contains(c.Nodes, r.name) {
			return Target(strings.TrimSuffix(string(t), r.name) + c.after(r.name, places))
		}
		return t
	})
}

// retargeted returns a copy of a step in which each target is replaced.
func (s Step) retargeted(replace func(Target) Target) Step {
	s.Nodes, s.Peers = slices.Clone(s.Nodes), slices.Clone(s.Peers)
	for _, targets := range [][]Target{s.Nodes, s.Peers} {
		for i, t := range targets {
			targets[i] = replace(t)
		}
	}
	return s
}

// HasOffset reports whether the target is relative to another node, as "leader+1" is, so that a reader cannot tell which node it
// means.
func (t Target) HasOffset() bool {
	r, _ := t.parse()
	return r.offset > 0
}

// after returns the node that is the given number of places after node in its group, wrapping around.
func (c Cluster) after(node string, places int) string {
	group := c.group(node)
	return group[(slices.Index(group, node)+places)%len(group)]
}

// group returns the nodes whose names differ from node's only in their number.
func (c Cluster) group(node string) []string {
	const digits = "0123456789"
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n string) bool {
		return strings.TrimRight(n, digits) != strings.TrimRight(node, digits)
	})
}
