package bootstrap

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	goruntime "runtime"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/untracked"
	"github.com/distkit/dist/requirement"
)

// Outdated says how a test's directive, as it stands in the source, differs from
// what the bootstrap has; nil if it does not, or there is no source to look at.
// Without it a test whose size was changed would go on to run, and pass, on the
// nodes it had before: Go knows that the test is another, and not that the
// bootstrap should be.
//
// Only what the directive names is compared, since calls may add to it. It is
// looked for in the test's own file, or, where the goroutine that asks is none of
// the test's functions, in that of the call.
func (s *Set) Outdated(dir string, test requirement.Test, at string) error {
	d, file, ok := s.directiveOf(dir, test.Name, at)
	if !ok {
		return nil
	}
	word := differs(d.lines, test.Requirement)
	if mayBeDefault := test.Requirement.SimulateOnly || needs.Embeds(test.Requirement); test.Simulated && !mayBeDefault && !d.saysSimulate() {
		word = "nothing of simulation"
	}
	if word == "" || !s.generatedHere(dir) {
		return nil
	}
	has := needs.Format(test.Requirement)
	if has == "" {
		has = "none of its words"
	}
	return fmt.Errorf("%s:%d says %s, and the bootstrap, which is out of date, has %s", filepath.Base(file), d.line, word, has)
}

// SaysSimulate reports whether a test's own directive, as it stands in the source, asks for simulation.
func (s *Set) SaysSimulate(dir, test, at string) bool {
	d, _, _ := s.directiveOf(dir, test, at)
	return d.saysSimulate()
}

func (d directive) saysSimulate() bool {
	return slices.ContainsFunc(slices.Concat(d.lines...), func(word string) bool { return strings.HasPrefix(word, needs.WordSimulate) })
}

func (s *Set) directiveOf(dir, test, at string) (d directive, file string, ok bool) {
	source := fileOf(test)
	if source == "" {
		source = at[:max(strings.LastIndexByte(at, ':'), 0)]
	}
	file = filepath.Join(dir, filepath.Base(source))
	if s.directives == nil {
		s.directives = make(map[string]map[string]directive)
	}
	found, ok := s.directives[file]
	if !ok {
		os.Stat(file) // for Go's test cache: another directive makes no other test binary
		found = directives(untracked.ReadFile(file))
		s.directives[file] = found
	}
	d, ok = found[test]
	return d, file, ok
}

// fileOf is the file of the top-level test that this goroutine runs, or one of its
// subtests: what asks for the cluster is often a helper, in another file. "" if no
// function of the test is among its callers.
func fileOf(test string) (file string) {
	pcs := make([]uintptr, 128)
	frames := goruntime.CallersFrames(pcs[:goruntime.Callers(2, pcs)])
	for more := true; more; {
		var f goruntime.Frame
		f, more = frames.Next()
		// kv.TestPut, kv.TestPut.func1; a helper may be called as the test is, and is
		// called by it.
		if parts := strings.Split(stack.ShortName(f.Function), "."); len(parts) > 1 && parts[1] == test {
			file = f.File
		}
	}
	return file
}

// generatedHere reports whether the directory has the bootstrap that this binary
// was built with: another one's, an overlay's or somebody else's source says
// nothing of it.
func (s *Set) generatedHere(dir string) bool {
	for _, name := range []string{"dist_gen_test.go", "dist_gen_x_test.go"} {
		b := untracked.ReadFile(filepath.Join(dir, name))
		if slices.ContainsFunc(s.plans, func(p requirement.Plan) bool {
			return p.Digest != "" && bytes.Contains(b, []byte(`"`+p.Digest+`"`))
		}) {
			return true
		}
	}
	return false
}

// A directive is what is written above one test: one directive, or one for each group.
type directive struct {
	lines [][]string // of words
	line  int        // of the last
}

// directives finds those of the tests in a file. What is not written as it should
// be is none, and for distvet to tell; nor is there one of a test that seems to be
// there twice, as in a string that is Go.
func directives(source []byte) map[string]directive {
	found := make(map[string]directive)
	seen := make(map[string]bool)
	var d *directive
	n := 0
	for line := range bytes.Lines(source) {
		n++
		text := strings.TrimRight(string(line), "\r\n")
		words, ok := strings.CutPrefix(text, "//dist:")
		switch {
		case ok && strings.HasPrefix(words, "ignore"): // for distvet
		case ok:
			words, _, _ = strings.Cut(words, "//")
			if d == nil {
				d = &directive{}
			}
			d.lines, d.line = append(d.lines, strings.Fields(words)), n
		case strings.HasPrefix(text, "//"):
		default:
			if rest, ok := strings.CutPrefix(text, "func "); ok {
				name, _, _ := strings.Cut(rest, "(")
				delete(found, name)
				if d != nil && !seen[name] {
					found[name] = *d
				}
				seen[name] = true
			}
			d = nil
		}
	}
	return found
}

// differs returns the first word of the directives above a test that a requirement does not
// have, which may be a slip of the pen; "" if it has all of them.
func differs(lines [][]string, has requirement.Requirement) string {
	for _, words := range lines {
		part := has
		if has.Groups != nil {
			of := needs.Part(groupOf(words, has))
			for _, w := range needs.Words {
				if w.OfNodes() {
					w.Set(&part, w.Value(&of))
				}
			}
		}
		for _, text := range words {
			name, value, hasValue := needs.Cut(text)
			w, ok := needs.Lookup(name)
			var says requirement.Requirement
			if !ok || hasValue != w.HasValue() || w.Read(&says, value) != nil || !w.Same(&says, &part) {
				return text
			}
			if _, there := needs.FindGroup(has, value); name == needs.WordGroup && !there {
				return text
			}
		}
	}
	return ""
}

// groupOf returns the group that a directive is about. It is empty if there is none.
func groupOf(words []string, r requirement.Requirement) requirement.Group {
	name := ""
	for _, text := range words {
		if value, ok := strings.CutPrefix(text, needs.WordGroup+"="); ok {
			name = value
		} else if value, ok := strings.CutPrefix(text, needs.WordProgram+"="); ok && name == "" {
			name = value
		}
	}
	g, _ := needs.FindGroup(r, name)
	return g
}
