package manager

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Action is what is done about a requirement.
type Action string

const (
	Start Action = "start" // nodes that nobody has used
	Reuse Action = "reuse" // a cluster that is running
	Skip  Action = "skip"  // the test
	Fail  Action = "fail"  // the test
)

// A Situation is all that a decision depends on.
type Situation struct {
	Requirement requirement.Requirement
	Config      *config.Config
	Short       bool  // -short was given
	Machine     Limit // what this machine can ever carry
	Up          []Up  // clusters of the requirement's program that run and would do, but for their size
}

// Up is a program's cluster that runs already.
type Up struct {
	ID    string
	Nodes int
	Owner string // for reasons: "this test binary", "dist up (pid 4711)"
}

// A Limit is a number of nodes and what sets it.
type Limit struct {
	Nodes  int
	Source string
}

// A Decision says what is done, and why in one line.
type Decision struct {
	Action  Action
	Row     string // the rule that applied, see Rows
	Nodes   int    // size of the cluster, for Start and Reuse
	Cluster string // id of the one to take, where it is up already
	Reason  string
	Code    diagnostics.Code // for Skip and Fail: the diagnosis to tell
	Limit   Limit            // for a size that cannot be had: what is allowed
}

// Rows are the rules of Decide in the order they are tried; the first that
// applies decides.
var Rows = []struct{ Name, Doc string }{
	{"off", "mode is off: distributed tests are skipped"},
	{"short", "-short was given and cluster.short = skip"},
	{"unknown-program", "neither [program.NAME] nor [attach.NAME] is configured"},
	{"attached-group", "a group of nodes names an external cluster from [attach.NAME], which cannot be part of another cluster"},
	{"unknown-port", "the test asks for a port that the program, or the attached cluster, does not have"},
	{"attached-small", "the attached cluster has fewer nodes than the test's minimum"},
	{"attached", "the cluster is already running, and its addresses are in [attach.NAME]"},
	{"too-large", "the test's minimum size exceeds a limit"},
	{"up", "a cluster of the program is up, with the requested size, build and configuration"},
	{"manual", "mode is manual and no matching cluster is up (clusters that run the test binary are never started in advance)"},
	{"reduced", "the requested size exceeds a limit, and the test accepts fewer nodes"},
	{"start", "otherwise"},
}

// Decide is the manager's decision. It starts nothing and asks nobody.
func Decide(s Situation) Decision {
	r, c := s.Requirement, s.Config
	switch {
	case c.Cluster.Mode == "off":
		return Decision{Action: Skip, Row: "off", Code: diagnostics.ModeOff,
			Reason: "distributed tests are disabled: cluster.mode = off, set by " + c.Source("cluster.mode")}
	case s.Short && c.Cluster.Short == "skip":
		return Decision{Action: Skip, Row: "short", Code: diagnostics.ModeShort,
			Reason: "-short was given, and cluster.short = skip, set by " + c.Source("cluster.short")}
	}
	for _, name := range needs.Programs(r) {
		if !c.Knows(name) {
			return s.unavailable("unknown-program", diagnostics.ConfigProgram, Limit{},
				fmt.Sprintf("neither [program.%s] nor [attach.%[1]s] is configured", name))
		}
		if r.Groups != nil && c.Programs[name] == nil {
			return s.unavailable("attached-group", diagnostics.ConfigProgram, Limit{},
				fmt.Sprintf("[attach.%s] is a cluster of its own, and cannot be a group of another", name))
		}
	}
	groups, _ := groupsOf(r, 0)
	for _, g := range groups {
		if port, known := unknownPort(g, c); port != "" {
			return s.unavailable("unknown-port", diagnostics.ConfigPort, Limit{},
				fmt.Sprintf("the test asks for port %q, and %s has %s", port, g.Program, known))
		}
	}

	want, least, source := c.Size(r)
	if a := c.Attach[r.Program]; r.Program != "" && c.Programs[r.Program] == nil {
		return s.attached(len(a.Nodes), want, least)
	}
	limit, code := s.limit()
	if embedded := embeddedAmong(r, want); embedded > 0 { // they are no processes, so only the size of a cluster bounds them
		limit.Nodes += embedded
		if most := c.Cluster.MaxNodes; limit.Nodes >= most {
			limit, code = Limit{most, "cluster.max_nodes (" + c.Source("cluster.max_nodes") + ")"}, diagnostics.SizeMaxNodes
		}
	}
	if least > limit.Nodes {
		reason := fmt.Sprintf("%d nodes are needed and %d allowed by %s", least, limit.Nodes, limit.Source)
		return s.unavailable("too-large", code, limit, reason)
	}
	size := min(want, limit.Nodes)
	if c.Cluster.Reuse != "never" {
		for _, up := range s.Up {
			if up.Nodes == size {
				return Decision{Action: Reuse, Row: "up", Nodes: size, Cluster: up.ID,
					Reason: fmt.Sprintf("cluster %s is up, owned by %s", up.ID, up.Owner)}
			}
		}
	}
	if c.Cluster.Mode == "manual" {
		what := "clusters of the test binary are never up in advance"
		if needs.RunsPrograms(r) {
			what = fmt.Sprintf("no cluster of %s with %s is up", programs(r), plural.Of(size, "node"))
		}
		return s.unavailable("manual", diagnostics.ModeManual, Limit{},
			"cluster.mode = manual, set by "+c.Source("cluster.mode")+", and "+what)
	}
	if size < want {
		return Decision{Action: Start, Row: "reduced", Nodes: size,
			Reason: fmt.Sprintf("%d of %d nodes: %s allows no more, and the test accepts %d", size, want, limit.Source, least)}
	}
	return Decision{Action: Start, Row: "start", Nodes: size,
		Reason: plural.Of(size, "node") + ", as set by " + source}
}

// embeddedAmong returns how many of the nodes of a cluster are embedded.
func embeddedAmong(r requirement.Requirement, size int) (embedded int) {
	groups, sizes := groupsOf(r, size)
	for i, g := range groups {
		if g.Embedded {
			embedded += sizes[i]
		}
	}
	return embedded
}

// attached decides about a cluster that runs already, of has nodes.
func (s Situation) attached(has, want, least int) Decision {
	name := s.Requirement.Program
	if least > has {
		return s.unavailable("attached-small", diagnostics.ClusterSize, Limit{has, "[attach." + name + "]"},
			fmt.Sprintf("%d nodes are needed, and the attached cluster %s has %d", least, name, has))
	}
	d := Decision{Action: Reuse, Row: "attached", Nodes: min(want, has), Cluster: name,
		Reason: fmt.Sprintf("cluster %s is already running, according to %s", name, s.Config.Source("attach."+name))}
	if has < want {
		d.Reason += fmt.Sprintf(": %d of %d nodes, and the test accepts %d", has, want, least)
	}
	return d
}

// unknownPort is a port that the test asks for and that the program of a group does not
// have, and those that it has; "" if there is none.
func unknownPort(r requirement.Group, c *config.Config) (port, known string) {
	var ports []string
	switch {
	case r.Program == "":
		return "", ""
	case c.Programs[r.Program] != nil:
		ports = c.Programs[r.Program].Ports
	default:
		for _, n := range c.Attach[r.Program].Nodes {
			for name := range n {
				if !slices.Contains(ports, name) {
					ports = append(ports, name)
				}
			}
		}
		slices.Sort(ports)
	}
	known = strings.Join(ports, ", ")
	if known == "" {
		known = "none"
	}
	for _, p := range r.Ports {
		if !slices.Contains(ports, p) {
			return p, known
		}
	}
	return "", ""
}

// reusable reports whether a test's nodes may be used ones, and may be used
// again after it.
func reusable(r requirement.Requirement, c *config.Config) bool {
	return (c.Cluster.Reuse == "always" || c.Cluster.Reuse == "auto" && r.Reuse) && !needs.Embeds(r) && !r.Shared
}

// limit is the tighter of what the configuration and the machine allow.
func (s Situation) limit() (Limit, diagnostics.Code) {
	n, source := s.Config.MaxNodes()
	limit, code := Limit{n, source}, diagnostics.SizeMaxNodes
	if n < s.Config.Cluster.MaxNodes {
		code = diagnostics.SizeCI
	}
	if isAway(s.Config) {
		return limit, code
	}
	if m := s.Config.Resources.MaxNodesOnMachine; m > 0 {
		s.Machine = Limit{m, "resources.max_nodes_on_machine (" + s.Config.Source("resources.max_nodes_on_machine") + ")"}
	}
	if s.Machine.Nodes > 0 && s.Machine.Nodes < limit.Nodes {
		limit, code = s.Machine, diagnostics.SizeMachine
	}
	return limit, code
}

// unavailable applies the policy for tests whose cluster cannot be had.
func (s Situation) unavailable(row string, code diagnostics.Code, limit Limit, reason string) Decision {
	d := Decision{Action: Fail, Row: row, Code: code, Limit: limit, Reason: reason}
	if skip, why := skips(s.Requirement, s.Config); skip {
		d.Action = Skip
		d.Reason += "; skipped, because " + why
	}
	return d
}

// skips says whether a test is skipped when its cluster cannot be had.
func skips(r requirement.Requirement, c *config.Config) (skip bool, why string) {
	if r.Optional {
		return true, "the test is optional"
	}
	policy, source := c.Unavailable()
	return policy == "skip", source
}
