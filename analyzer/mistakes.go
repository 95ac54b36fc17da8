package analyzer

import (
	"fmt"
	"go/ast"
	"go/token"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/requirement"
)

// A mistake is an expression that a trace has found to be certain to fail.
type mistake struct {
	code vet.Code
	at   ast.Node
	text string

	test  *function
	port  string
	parts []part // the parts that lack the port
}

// checkCall looks at one call in a trace.
func (f frame) checkCall(call *ast.CallExpr) {
	pkg, name := f.callee(call)
	if pkg != "dist" || len(call.Args) == 0 {
		return
	}
	switch name {
	case "Cluster.Node":
		f.checkIndex(f.evalReceiver(call), call.Args[0])
	case "Node.Addr", "Cluster.Addrs", "LocalGroup.Addrs", "Local.Addr", "Local.Addrs", "Local.Listen", "Local.ListenAddr", "Local.ListenPacket":
		f.checkPort(f.evalReceiver(call), call.Args[0])
	case "Self", "T", "Emit":
		f.checkContext(call, name)
	}
}

// note records a mistake. A mistake in a non-test file is reported at the call in the test file
// that leads to it. The package without its tests has no such finding, so an ignore in the non-test
// file would be reported as unused.
func (f frame) note(m mistake) {
	if file := f.fileOf(m.at.Pos()); !file.test {
		m.text += fmt.Sprintf(" (at %s:%d)", file.name, f.pass.Fset.Position(m.at.Pos()).Line)
		m.at = f.via
	}
	m.test = f.test
	f.found = append(f.found, m)
}

// subject names the nodes of some parts in a message.
func (f frame) subject(parts []part) string {
	if len(parts) == 1 && parts[0].group != "" {
		return "group " + parts[0].group + " of " + f.test.decl.Name.Name
	}
	return f.test.decl.Name.Name
}

func (f frame) checkIndex(nodes certainty, x ast.Expr) {
	index := f.eval(x)
	i, ok := intOf(index.constant)
	if !ok {
		return
	}
	if i < 0 {
		f.note(mistake{code: vet.NoSuchNode, at: index.source, text: fmt.Sprintf("there is no node with index %d: indexes start at 0", i)})
		return
	}
	size, most := 0, ""
	for _, p := range nodes.parts {
		if p.size == 0 {
			return
		}
		if size += p.size; p.fewer || !nodes.whole && len(nodes.parts) > 1 {
			most = "at most "
		}
	}
	if size == 0 || i < size || f.maybe && f.adapts {
		return
	}
	f.note(mistake{code: vet.NoSuchNode, at: index.source,
		text: fmt.Sprintf("there is no node with index %d: %s has %s%s, and indexes start at 0", i, f.subject(nodes.parts), most, plural.Of(size, "node"))})
}

func (f frame) checkPort(nodes certainty, x ast.Expr) {
	name := f.eval(x)
	port, ok := stringOf(name.constant)
	if !ok {
		return
	}
	lacking := nodes.parts
	if slices.ContainsFunc(lacking, func(p part) bool { return !p.lacks(port) }) {
		// One group without the port is enough, if that group is certain to be among the nodes.
		i := slices.IndexFunc(lacking, func(p part) bool { return p.lacks(port) && !p.late })
		if i < 0 || !nodes.whole {
			return
		}
		lacking = lacking[i : i+1]
	}
	if lacking != nil {
		f.note(mistake{code: vet.NoSuchPort, at: name.source, port: port, parts: lacking, text: fmt.Sprintf("%s has no port %q", f.subject(lacking), port)})
	}
}

func (f frame) checkContext(call *ast.CallExpr, name string) {
	from := f.eval(call.Args[0]).context
	if from == "" {
		return
	}
	remedy := "pass the context that the node function receives"
	if !f.onNode {
		remedy = "run this code on a node, with Do or dist.Call, or use the test's *dist.Cluster"
	}
	f.note(mistake{code: vet.NotOnNode, at: call.Args[0], text: fmt.Sprintf("dist.%s panics with a context from %s, which belongs to no node: %s", name, from, remedy)})
}

// reportMistakes reports the mistakes that the traces of all tests have found, without duplicates.
func (c *callsPass) reportMistakes(found []mistake, planned []vet.Test) {
	type key struct {
		pos  token.Pos
		text string
	}
	seen := make(map[key]bool)
	found = slices.DeleteFunc(found, func(m mistake) bool {
		k := key{m.at.Pos(), m.text}
		again := seen[k]
		seen[k] = true
		return again
	})
	edited := make(map[token.Pos]bool) // at most one fix per position, because several would conflict
	for _, m := range found {
		var fixes []analysis.SuggestedFix
		if m.code == vet.NoSuchPort {
			var remedy string
			remedy, fixes = c.portRemedy(m, found, planned)
			m.text += remedy
		}
		if fixes != nil {
			if pos := fixes[0].TextEdits[0].Pos; edited[pos] {
				fixes = nil
			} else {
				edited[pos] = true
			}
		}
		c.report(m.code, m.at, fixes, "%s", m.text)
	}
}

// misspelt returns the port that was probably meant, or "". A name that any test declares as a port
// is not a misspelling.
func (m mistake) misspelt(planned []vet.Test) string {
	for _, t := range planned {
		has := func(g requirement.Group) bool { return slices.Contains(g.Ports, m.port) }
		if has(needs.GroupOf("", t.Requirement)) || slices.ContainsFunc(t.Requirement.Groups, has) {
			return ""
		}
	}
	var ports []string
	for _, p := range m.parts {
		ports = append(ports, p.ports...)
	}
	return spelling.Nearest(m.port, ports)
}

func (c *callsPass) portRemedy(m mistake, all []mistake, planned []vet.Test) (string, []analysis.SuggestedFix) {
	if near := m.misspelt(planned); near != "" {
		var fixes []analysis.SuggestedFix
		if lit, ok := m.at.(*ast.BasicLit); ok {
			fixes = replace("write "+near, lit, strconv.Quote(near))
		}
		return "; did you mean " + near + "?", fixes
	}
	const remedy = "; add it to ports= in the directive, or to dist.Ports"
	// Offer no fix if the directive would also have to agree with dist.Ports, or if there are groups,
	// and so several directives.
	if m.test.stated == nil || m.test.stated.Groups != nil || m.test.stated.Nodes == 0 ||
		slices.ContainsFunc(m.test.reached, func(r *reached) bool { return r.Ports != nil }) {
		return remedy, nil
	}
	var missing []string
	for _, other := range all {
		if other.test == m.test && other.code == vet.NoSuchPort && other.misspelt(planned) == "" && !slices.Contains(missing, other.port) {
			missing = append(missing, other.port)
		}
	}
	if needs.CheckPorts(missing...) != nil {
		return remedy, nil
	}
	list, before := strings.Join(missing, ","), " ports="
	at, found := m.test.stated.find("", needs.WordPorts)
	if found {
		before = ","
	}
	return remedy, replace("add "+list+" to the directive", span{at.end, at.end}, before+list)
}
