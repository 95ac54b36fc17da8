package analyzer

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/requirement"
)

// A need is one requirement call.
type need struct {
	Options []option
	Path    []step // functions between the one in question and the call
	Text    string // the call: "dist.Require(t, dist.Nodes(5))"
}

// An option is what a requirement call says for one word, by a constant, a
// parameter of the function in question, or in a way that only the program knows.
type option struct {
	requirement.Requirement        // what the constant says; nothing if that cannot be
	Word                    string // "nodes", "ports"; "" for an option, or any number of them, that comes from elsewhere
	Param                   int    // 1 + the index of the parameter; 0 if it is none
	Unknown                 bool
	Group                   string   // whose options Inner has; "" if this is no dist.Group
	Inner                   []option // what is said about the group
	at                      ast.Expr // in this package
}

// isParam reports whether any of it is given by callers.
func (o option) isParam() bool { return o.Param > 0 || slices.ContainsFunc(o.Inner, option.isParam) }

// A step is a function on the way to a requirement call.
type step struct {
	Name string // as its caller would call it
	At   string // where it is declared, as import path/file.go:line
}

// readNeed reads a requirement call in fn.
func (p *planPass) readNeed(fn *function, call *ast.CallExpr) *need {
	n := &need{Text: "dist.Require"}
	if len(call.Args) < 2 {
		return n
	}
	n.Options = p.readOptions(fn, call.Args[1:], call.Ellipsis.IsValid())
	if text := p.argsText(call); len(text) <= 88 {
		n.Text += text
	} else {
		n.Text += "(" + types.ExprString(call.Args[0]) + ", ...)"
	}
	return n
}

// argsText shows a call's arguments, options as they are documented, whatever
// this file calls package dist.
func (s *source) argsText(call *ast.CallExpr) string {
	var args []string
	for _, arg := range call.Args {
		text := types.ExprString(ast.Unparen(arg))
		if option, ok := ast.Unparen(arg).(*ast.CallExpr); ok && s.distFunc(option) != "" {
			text = "dist." + s.distFunc(option) + s.argsText(option)
		}
		args = append(args, text)
	}
	text := strings.Join(args, ", ")
	if call.Ellipsis.IsValid() {
		text += "..."
	}
	return "(" + text + ")"
}

// readOptions reads options in fn, the last of which may be a slice of them.
func (p *planPass) readOptions(fn *function, args []ast.Expr, ellipsis bool) []option {
	var options []option
	for i, arg := range args {
		var part []option
		if ellipsis && i == len(args)-1 {
			part = p.readSlice(fn, arg)
		} else {
			part = []option{p.readOption(fn, arg)}
		}
		for _, o := range part {
			if o.Word != "" && slices.ContainsFunc(options, func(before option) bool { return before.Word == o.Word && before.Group == o.Group }) {
				p.reportOnce(vet.BadOption, o.at, "dist.%s is given twice in one call of dist.Require", optionName(o.Word))
			}
		}
		options = append(options, part...)
	}
	return options
}

// readSlice reads a slice of options: a literal, what append makes of one, or
// a parameter of fn. Of any other only the program knows what is in it.
func (p *planPass) readSlice(fn *function, x ast.Expr) []option {
	x = ast.Unparen(x)
	switch x := x.(type) {
	case *ast.CompositeLit:
		if !slices.ContainsFunc(x.Elts, func(e ast.Expr) bool { _, ok := e.(*ast.KeyValueExpr); return ok }) {
			return p.readOptions(fn, x.Elts, false)
		}
	case *ast.CallExpr:
		id, ok := ast.Unparen(x.Fun).(*ast.Ident)
		if !ok || len(x.Args) == 0 {
			break
		}
		if b, ok := p.pass.TypesInfo.Uses[id].(*types.Builtin); ok && b.Name() == "append" {
			return slices.Concat(p.readSlice(fn, x.Args[0]), p.readOptions(fn, x.Args[1:], x.Ellipsis.IsValid()))
		}
	}
	if p.pass.TypesInfo.Types[x].IsNil() {
		return nil
	}
	return []option{p.variable(fn, "", x)}
}

// readOption reads one option. What is no call of an option may be any of them:
// a size, too.
func (p *planPass) readOption(fn *function, arg ast.Expr) option {
	call, ok := ast.Unparen(arg).(*ast.CallExpr)
	if !ok {
		return p.variable(fn, "", arg)
	}
	name := p.distFunc(call)
	o := option{Word: strings.ToLower(name), at: arg}
	switch name {
	case "Nodes", "Min", "Timeout", "Program":
		if len(call.Args) == 1 {
			var err error
			if o, err = p.readValue(fn, o.Word, call.Args[0]); err != nil {
				p.reportOnce(vet.BadOption, arg, "dist.%s: %v", name, err)
			}
			o.at = arg
		}
	case "Ports":
		for _, arg := range call.Args {
			port, ok := stringOf(p.pass.TypesInfo.Types[arg].Value)
			o.Unknown = o.Unknown || !ok
			o.Ports = append(o.Ports, port)
		}
		if o.Unknown = o.Unknown || call.Ellipsis.IsValid(); o.Unknown {
			break
		}
		if err := needs.CheckPorts(o.Ports...); err != nil {
			p.reportOnce(vet.BadOption, arg, "dist.Ports: %v", err)
			o.Ports = nil
		}
	case "Group":
		return p.readGroup(fn, call)
	case "Args", "Env": // of a program, which no plan has
	case "NoWait":
		p.reportOnce(vet.BadOption, arg, "dist.NoWait is an option of Start: use late=N for nodes that must not start with the others")
	case "Late":
		o.Late = true
	case "Embedded":
		o.Embedded = true
	case "Reuse":
		o.Reuse = true
	case "Shared":
		o.Shared = true
	case "Optional":
		o.Optional = true
	default:
		return p.variable(fn, "", arg)
	}
	return o
}

// readGroup reads a dist.Group.
func (p *planPass) readGroup(fn *function, call *ast.CallExpr) option {
	o := option{Word: needs.WordGroup, at: call}
	if len(call.Args) == 0 {
		return o
	}
	name, ok := stringOf(p.pass.TypesInfo.Types[call.Args[0]].Value)
	if !ok {
		return option{Unknown: true, at: call} // it may be any group
	}
	if err := needs.CheckGroup(name); err != nil {
		p.reportOnce(vet.BadOption, call.Args[0], "dist.Group: %v", err)
		return o
	}
	o.Group, o.Inner = name, p.readOptions(fn, call.Args[1:], call.Ellipsis.IsValid())
	for _, inner := range o.Inner {
		if w, ok := needs.Lookup(inner.Word); ok && (!w.OfNodes() || w.Name == needs.WordGroup) {
			p.reportOnce(vet.BadOption, inner.at, "dist.%s applies to the test, not to a group: pass it to dist.Require", optionName(inner.Word))
		}
	}
	return o
}

// readValue reads the value x, which is in fn, of an option. An error says that
// it is a constant which cannot be.
func (p *planPass) readValue(fn *function, word string, x ast.Expr) (option, error) {
	v := p.pass.TypesInfo.Types[x].Value
	if v == nil {
		return p.variable(fn, word, x), nil
	}
	var says requirement.Requirement
	var err error
	i, isInt := intOf(v)
	name, isString := stringOf(v)
	switch {
	case word == needs.WordProgram && isString:
		says.Program, err = name, needs.CheckProgram(name)
	case word == needs.WordTimeout && isInt:
		says.Timeout, err = time.Duration(i), needs.CheckTimeout(time.Duration(i))
	case word == needs.WordNodes && isInt:
		says.Nodes, err = i, needs.CheckSize(word, i)
	case word == needs.WordMin && isInt:
		says.Min, err = i, needs.CheckSize(word, i)
	default:
		return option{Word: word, Unknown: true}, nil
	}
	if err != nil {
		return option{Word: word}, err
	}
	return option{Word: word, Requirement: says}, nil
}

// variable is what x says that is no constant: a parameter of fn, or unknown.
func (p *planPass) variable(fn *function, word string, x ast.Expr) option {
	param := p.paramOf(fn, x)
	return option{Word: word, Param: param, Unknown: param == 0}
}

// given returns the options of a call that the callee of e gets to as fn, which
// e is in, knows them: with its arguments in the place of parameters.
func (p *planPass) given(fn *function, e *edge, options []option) []option {
	if !slices.ContainsFunc(options, option.isParam) {
		return options
	}
	var known []option
	for _, o := range options {
		args, slice := p.argumentsFor(e, o.Param-1)
		switch {
		case !o.isParam():
			known = append(known, o)
		case o.Group != "":
			o.Inner = p.given(fn, e, o.Inner)
			known = append(known, o)
		case args == nil:
			known = append(known, option{Word: o.Word, Unknown: true})
		case o.Word == "":
			known = append(known, p.readOptions(fn, args, slice)...)
		default:
			value, err := p.readValue(fn, o.Word, args[0])
			if err != nil {
				p.reportOnce(vet.BadOption, args[0], "dist.%s is given this: %v", optionName(o.Word), err)
			}
			known = append(known, value)
		}
	}
	return known
}

// argumentsFor returns what e gives for the i-th parameter of its callee, and
// whether that is a slice of options; nil if nobody knows.
func (p *planPass) argumentsFor(e *edge, i int) (args []ast.Expr, slice bool) {
	params := e.callee.Signature().Params()
	if e.call == nil || i < 0 || i >= params.Len() || len(e.call.Args) < params.Len()-1 { // named, or f(g())
		return nil, false
	}
	if sel, ok := ast.Unparen(e.call.Fun).(*ast.SelectorExpr); ok {
		if x := p.pass.TypesInfo.Selections[sel]; x != nil && x.Kind() == types.MethodExpr {
			return nil, false // the receiver is its first argument
		}
	}
	if e.callee.Signature().Variadic() && i == params.Len()-1 {
		return append([]ast.Expr{}, e.call.Args[i:]...), e.call.Ellipsis.IsValid()
	}
	if i >= len(e.call.Args) {
		return nil, false
	}
	_, slice = params.At(i).Type().Underlying().(*types.Slice)
	return e.call.Args[i : i+1], slice
}

// paramOf returns 1 + the index of fn's parameter that x names, if nothing but a
// call can give it its value; else 0.
func (p *planPass) paramOf(fn *function, x ast.Expr) int {
	id, ok := ast.Unparen(x).(*ast.Ident)
	if !ok || fn == nil || fn.obj == nil {
		return 0
	}
	v, ok := p.pass.TypesInfo.Uses[id].(*types.Var)
	if !ok || p.assigned()[v] {
		return 0
	}
	for i := range fn.obj.Signature().Params().Len() {
		if fn.obj.Signature().Params().At(i) == v {
			return i + 1
		}
	}
	return 0
}

// assigned has the variables of the package that are given a value after their
// declaration, or whose address is taken.
func (p *planPass) assigned() map[*types.Var]bool {
	if p.assignedVars != nil {
		return p.assignedVars
	}
	p.assignedVars = make(map[*types.Var]bool)
	for _, f := range p.files {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			writes(n, func(to, _ ast.Expr) {
				if id, ok := ast.Unparen(to).(*ast.Ident); ok {
					if v, ok := p.pass.TypesInfo.Uses[id].(*types.Var); ok {
						p.assignedVars[v] = true
					}
				}
			})
			return true
		})
	}
	return p.assignedVars
}

// optionName is how package dist calls the option of a word.
func optionName(word string) string { return strings.ToUpper(word[:1]) + word[1:] }

// at is where in this package a word of the edge is said; else the edge itself.
func (e *edge) at(word string) span {
	if e.need != nil {
		for _, o := range slices.Backward(e.need.Options) {
			if o.Word == word {
				return span{o.at.Pos(), o.at.End()}
			}
		}
	}
	return e.span
}
