package delay

import (
	"fmt"
	"go/ast"
	"go/token"
	"hash/crc32"
	"path/filepath"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file selects the sites among the gaps. A delay is legal at any gap, so the names that it goes by can only cost a search time.

// A Site is a gap next to a statement that may deal with another goroutine, a server or the clock.
type Site struct {
	Gap
	ID uint32 // a hash of its package, its function and its statement, so it survives edits elsewhere

	relation  string // "before", "after", or "after the call of" a deferred function
	statement ast.Node
}

// String returns "store.go:42, in (*Store).Put: before s.mu.Lock()".
func (s *Site) String() string {
	place := fmt.Sprintf("%s:%d", filepath.Base(s.File.Path), s.File.line(s.statement.Pos()))
	if s.function != "" {
		place += ", in " + s.function
	}
	return place + ": " + s.description()
}

func (s *Site) description() string {
	const longest = 60
	f := s.File
	text, _, _ := strings.Cut(string(f.text[f.tokens.Offset(s.statement.Pos()):f.tokens.Offset(s.statement.End())]), "\n")
	return fmt.Sprintf("%s %.*s", s.relation, longest, strings.TrimSuffix(strings.Join(strings.Fields(text), " "), " {"))
}

// sites returns those of a file of some package. seen counts the names of the package's sites so far.
func (f *File) sites(pkg string, seen map[string]int) (sites []*Site) {
	add := func(g Gap, relation string, statement ast.Node) {
		s := &Site{Gap: g, relation: relation, statement: statement}
		name := pkg + "." + g.function + ": " + s.description()
		seen[name]++
		s.ID = crc32.ChecksumIEEE(fmt.Append(nil, name, " ", seen[name]))
		sites = append(sites, s)
	}
	isStarted := f.startedBodies()
	for _, g := range f.gaps {
		prev, next := f.reachOf(g.prev), f.reachOf(g.next)
		switch {
		case next&fromBefore != 0, isStarted[g.owner] && g.prev == nil && g.next != nil:
			add(g, "before", g.next)
		case prev&fromAfter != 0:
			add(g, "after", g.prev)
		case g.beginsCase():
			add(g, "after", g.owner)
		}
		if d, ok := g.next.(*ast.DeferStmt); ok && f.reachOfCall(d.Call)&fromAfter != 0 {
			add(g.deferred(), "after the call of", d)
		}
	}
	return sites
}

// startedBodies returns those of the function literals that other goroutines probably run.
func (f *File) startedBodies() map[ast.Node]bool {
	bodies := make(map[ast.Node]bool)
	add := func(e ast.Expr) {
		if literal, ok := e.(*ast.FuncLit); ok {
			bodies[literal.Body] = true
		}
	}
	ast.Inspect(f.syntax, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			add(n.Call.Fun)
		case *ast.CallExpr:
			if _, callee := namesOf(n); len(n.Args) > 0 && (callee == "Go" || callee == "AfterFunc" || callee == "HandlerFunc" || callee == "HandleFunc") {
				add(n.Args[len(n.Args)-1])
			}
		}
		return true
	})
	return bodies
}

// A reach says on which sides of a statement a delay may matter.
type reach int

const (
	fromBefore reach = 1 << iota
	fromAfter
)

// reachOf returns that of a statement without its blocks. s may be nil.
func (f *File) reachOf(s ast.Stmt) (r reach) {
	switch s.(type) {
	case nil, *ast.DeferStmt:
		return 0
	case *ast.SelectStmt:
		return fromBefore
	case *ast.GoStmt:
		return fromAfter
	}
	ast.Inspect(s, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BlockStmt:
			return false
		case *ast.SelectStmt: // which has a label
			r |= fromBefore
		case *ast.SendStmt:
			r |= fromBefore | fromAfter
		case *ast.UnaryExpr:
			if n.Op == token.ARROW {
				r |= fromBefore | fromAfter
			}
		case *ast.CallExpr:
			r |= f.reachOfCall(n)
		}
		return true
	})
	return r
}

var (
	acquiring = lazy.Regexp(`^(Try)?R?Lock$`)
	releasing = lazy.Regexp(`^R?Unlock$`)
	// interacting matches synchronization, I/O and timers.
	interacting = lazy.Regexp(`^(?i:close|wait|done|signal|broadcast|cancel|load|store|swap|compareAndSwap|add(u?int\d+|$)|go$|` +
		`read|write|flush|dial|accept|send|recv|exec|query|commit|begin|start|stop|run$|kill|shutdown|output$|do$|` +
		`sleep|after|newTimer|newTicker|withTimeout|withDeadline|set\w*Deadline|now$)`)
	// selfContained matches the receivers and the functions whose calls in a test concern nobody else.
	selfContained = lazy.Regexp(`^(t|b|tb|assert|require|fmt|errors|strings|bytes|slices|maps|make|len|cap|append|new|string|u?int\d*|)$`)
)

func (f *File) reachOfCall(call *ast.CallExpr) reach {
	receiver, callee := namesOf(call)
	takesContext := false
	if len(call.Args) > 0 {
		first, ok := call.Args[0].(*ast.Ident)
		takesContext = ok && first.Name == "ctx" && receiver != "context"
	}
	switch {
	case receiver != "" && selfContained().MatchString(receiver), selfContained().MatchString(callee):
		return 0
	case acquiring().MatchString(callee):
		return fromBefore
	case releasing().MatchString(callee):
		return fromAfter
	case interacting().MatchString(callee), takesContext:
		return fromBefore | fromAfter
	case strings.HasSuffix(f.Path, "_test.go"):
		return fromBefore
	}
	return 0
}

// namesOf returns the x and the f of a call x.f(). Each is "" unless it is an identifier.
func namesOf(call *ast.CallExpr) (receiver, callee string) {
	switch function := ast.Unparen(call.Fun).(type) {
	case *ast.Ident:
		return "", function.Name
	case *ast.SelectorExpr:
		if x, ok := function.X.(*ast.Ident); ok {
			receiver = x.Name
		}
		return receiver, function.Sel.Name
	}
	return "", ""
}
