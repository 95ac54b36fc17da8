package deadlock

import (
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/untracked"
	"github.com/distkit/dist/internal/text/lazy"
)

// Code is the source of a test's package, and of the packages of its repository that it imports. It is read as text, because a
// parser would be linked into every node. Names are matched without their packages and types, which errs toward finding too much.
type Code struct {
	lines    func(file string) []string
	mentions map[string][]string // the identifiers in the top-level declarations, by the names that these declare
}

// ReadCode reads the package in a directory. It returns nil if a file is missing or has been edited, or none declares the test.
func ReadCode(dir, test string) *Code {
	c := &Code{lines: source.Lines, mentions: make(map[string][]string)}
	for dirs, i := []string{dir}, 0; i < len(dirs); i++ {
		for _, name := range untracked.List(dirs[i]) {
			if !strings.HasSuffix(name, ".go") || i > 0 && strings.HasSuffix(name, "_test.go") {
				continue
			}
			lines := c.lines(filepath.Join(dirs[i], name))
			if lines == nil {
				return nil
			}
			for _, spec := range c.add(lines) {
				if f := (stack.Frame{Function: spec.path + ".F"}); !f.IsUser() || f.IsStandard() {
					continue
				}
				if d := source.PackageDir(spec.path); d == "" {
					c.addUnread(spec)
				} else if !slices.Contains(dirs, d) {
					dirs = append(dirs, d)
				}
			}
		}
	}
	if c.mentions[test] == nil {
		return nil
	}
	return c
}

// An importSpec is an import, with what precedes its path in the line.
type importSpec struct{ before, path string }

// addUnread indexes a package of another module. It may call back from a timer, as a scheduler or a fake clock does. Its name is
// its alias, or some part of its path.
func (c *Code) addUnread(spec importSpec) {
	for _, name := range identifiers(spec.before + " " + spec.path) {
		if name != "go" { // as in go-redis
			c.mentions[name] = append(c.mentions[name], "AfterFunc")
		}
	}
}

var quotedOrComment = lazy.Regexp(`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|` + "`[^`]*`|//.*")

// contextAfterFunc is the identifier that stands for context.AfterFunc. Many servers use that to shut down, and it sets no timer.
const contextAfterFunc = "context_AfterFunc"

// add indexes a file, and returns its imports. A method is also filed under its type, since a library may call it through an
// interface.
func (c *Code) add(lines []string) (imports []importSpec) {
	var keyword string
	var names []string // of the current declaration
	var isBlock bool   // it is a block of variables
	for _, line := range lines {
		ids := identifiers(strings.ReplaceAll(quotedOrComment().ReplaceAllString(line, ""), "context.AfterFunc", contextAfterFunc))
		if len(ids) > 0 && slices.Contains([]string{"import", "const", "type", "var", "func"}, ids[0]) && strings.HasPrefix(line, ids[0]) {
			keyword, names, isBlock = ids[0], declared(line), line == "var ("
		} else if len(ids) > 0 && isBlock && !strings.HasPrefix(line, "\t\t") {
			names = append(names, ids[0])
		}
		if quoted := strings.Split(line, `"`); keyword == "import" && len(quoted) > 2 && !strings.Contains(quoted[0], "//") {
			imports = append(imports, importSpec{quoted[0], quoted[1]})
		}
		if keyword == "func" || keyword == "var" {
			for _, name := range names {
				c.mentions[name] = append(c.mentions[name], ids...)
			}
		}
	}
	return imports
}

// declared returns the name in the first line of a declaration and, for a method, the name of its type.
func declared(line string) (names []string) {
	_, rest, _ := strings.Cut(line, " ")
	if receiver, after, ok := strings.Cut(rest, ")"); ok && strings.HasPrefix(line, "func (") {
		receiver, _, _ = strings.Cut(receiver, "[")
		ids := identifiers(receiver)
		names, rest = ids[max(len(ids)-1, 0):], after
	}
	ids := identifiers(rest)
	return append(names, ids[:min(len(ids), 1)]...)
}

func identifiers(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// words is a set of identifiers. nil stands for code that is unknown, which may have any.
type words map[string]bool

func (w words) any(names ...string) bool {
	return w == nil || slices.ContainsFunc(names, func(name string) bool { return w[name] })
}

// usedBy returns the identifiers in the user's functions that goroutines are in, and in all that these refer to.
func (c *Code) usedBy(goroutines []stack.Goroutine) words {
	if c == nil {
		return nil
	}
	var next []string
	for _, g := range goroutines {
		for _, f := range stack.OfUser(append(slices.Clip(g.Frames), g.Creator)) {
			if name := strings.TrimPrefix(f.Function, f.Package()); name != ".TestMain" { // on a node, it encloses a call
				next = append(next, identifiers(name)...)
			}
		}
	}
	used := make(words)
	for len(next) > 0 {
		name := next[0]
		if next = next[1:]; !used[name] {
			used[name] = true
			next = append(next, c.mentions[name]...)
		}
	}
	return used
}

// around returns the lines of a frame's file before its line, and those from its line on. Both are nil if the source is unknown.
func (c *Code) around(f stack.Frame) (before, from []string) {
	if c == nil || !f.IsUser() || f.Line < 1 {
		return nil, nil
	}
	if lines := c.lines(f.File); f.Line <= len(lines) {
		return lines[:f.Line-1], lines[f.Line-1:]
	}
	return nil, nil
}

// waitsForLocalGroup reports whether a frame calls Wait on a variable of its own test. Another test might release any other.
func (c *Code) waitsForLocalGroup(f stack.Frame) bool {
	before, from := c.around(f)
	if from == nil {
		return false
	}
	receiver, _, ok := strings.Cut(from[0], ".Wait()")
	ids := identifiers(receiver)
	return ok && len(ids) > 0 && declaration(before, ids[len(ids)-1]) != ""
}

// waitsForLocalChannels reports whether a frame only receives from channels that its own function has made, or from contexts if
// they are allowed. Any other channel may be a timer's.
func (c *Code) waitsForLocalChannels(f stack.Frame, allowContexts bool) bool {
	before, from := c.around(f)
	if from == nil {
		return false
	}
	receives := from[:1]
	if indent, ok := strings.CutSuffix(from[0], "select {"); ok {
		end := max(slices.Index(from, indent+"}"), 0)
		receives = slices.DeleteFunc(slices.Clone(from[:end]), func(line string) bool { return !strings.HasPrefix(line, indent+"case ") })
	}
	for _, line := range receives {
		operands := strings.Split(line, "<-")[1:]
		for _, operand := range operands {
			name := operand[:len(operand)-len(strings.TrimLeftFunc(operand, isOperandRune))]
			isContext := strings.HasPrefix(operand, "ctx.Done()") || strings.HasPrefix(operand, "t.Context().Done()")
			if !(isContext && allowContexts) && !strings.Contains(declaration(before, name), "make(chan ") {
				return false
			}
		}
		if len(operands) == 0 {
			return false
		}
	}
	return len(receives) > 0
}

func isOperandRune(r rune) bool {
	return r == '_' || r == '.' || unicode.IsLetter(r) || unicode.IsDigit(r)
}

// declaration returns the last of the lines that declares a variable; "" if a function or a subtest begins after it.
func declaration(lines []string, name string) string {
	for _, line := range slices.Backward(lines) {
		if strings.HasPrefix(line, "func ") || strings.Contains(line, "t.Run(") {
			break
		}
		left, _, isShort := strings.Cut(line, ":=")
		if (isShort || strings.HasPrefix(strings.TrimSpace(line), "var ")) && slices.Contains(identifiers(left), name) {
			return line
		}
	}
	return ""
}
