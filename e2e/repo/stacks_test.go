package repo_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// traceSyntax matches a string or a regular expression with which code looks for a part of a Go stack trace.
var traceSyntax = regexp.MustCompile(`(^|\^|\n|\\n)(goroutine ($|\(?\\d|\(?\[0-9|\d+ $)|created by ($|\(|\w+[./]))|^ in goroutine| \+0x$|fatal error(: $|\|)|^SIGQUIT: $`)

func TestOnlyPackageStackParsesTraces(t *testing.T) {
	for text, want := range map[string]bool{
		"goroutine ": true, "goroutine 1 ": true, `^goroutine (\d+) \[`: true, "\ncreated by ": true, "\ncreated by testing.(*T).Run ": true,
		" +0x": true, "fatal error: ": true, "(panic|fatal error|SIGABRT): ": true,
		"no goroutine has arrived": false, "goroutine [%s]:\n": false, "goroutine 57 [running]:": false, "created by the test": false,
	} {
		if got := traceSyntax.MatchString(text); got != want {
			t.Errorf("traceSyntax matches %q: %t, want %t", text, got, want)
		}
	}
	inStack := 0
	for _, f := range sources(t) {
		for n := range ast.Preorder(f.File) {
			switch text, ok := stringValue(n); {
			case !ok || !traceSyntax.MatchString(text):
			case f.Name.Name == "stack":
				inStack++
			default:
				t.Errorf("%s looks for %q in a stack trace: use package stack", f.name, text)
			}
		}
	}
	if inStack == 0 {
		t.Error("traceSyntax matches nothing in package stack")
	}
}

// TestSymbolsExist checks each constant of type stack.Symbol. Code that looks for a function in a stack would
// silently find nothing after a rename.
func TestSymbolsExist(t *testing.T) {
	declared := make(map[string]bool)
	used := make(map[string]string) // the file that names each symbol
	for _, f := range sources(t) {
		if ast.IsGenerated(f.File) { // an alias package keeps the old names
			continue
		}
		declared[f.Name.Name] = true
		for n := range ast.Preorder(f.File) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				declared[f.Name.Name+"."+symbolOf(n)] = true
			case *ast.ValueSpec:
				if n.Type == nil || types.ExprString(n.Type) != "stack.Symbol" {
					continue
				}
				for _, value := range n.Values {
					symbol, _ := stringValue(value)
					used[symbol] = f.name
				}
			}
		}
	}
	if len(used) == 0 {
		t.Error("found no constant of type stack.Symbol")
	}
	for symbol, name := range used {
		if !declared[symbol] {
			t.Errorf("%s looks for %q in stacks, but no such package or function exists", name, symbol)
		}
	}
}

// symbolOf returns the name of a function as a stack shows it, without its package.
func symbolOf(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	receiver := types.ExprString(f.Recv.List[0].Type)
	if strings.HasPrefix(receiver, "*") {
		receiver = "(" + receiver + ")"
	}
	return receiver + "." + f.Name.Name
}

// stringValue returns the value of a string literal.
func stringValue(n ast.Node) (value string, ok bool) {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	value, err := strconv.Unquote(literal.Value)
	return value, err == nil
}
