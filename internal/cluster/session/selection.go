package session

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/requirement"
)

// A selection is which tests this run of the binary is going to run, as far as
// their top-level names tell.
type selection struct {
	list  bool
	run   *regexp.Regexp // nil: all
	skip  *regexp.Regexp // nil: none
	bench *regexp.Regexp // nil: none
	fuzz  *regexp.Regexp // nil: none
	never bool           // -count is 0

	worker bool // of go test -fuzz, which runs a fuzz target and no test, whatever else it is told
}

// selected returns those of some tests that the flags of go test select.
func selected(tests []requirement.Test) []requirement.Test {
	s := readSelection()
	return slices.DeleteFunc(slices.Clone(tests), func(t requirement.Test) bool { return !s.runs(t) })
}

// readSelection reads the flags of package testing. They may not be parsed yet
// when a bootstrap runs, and parsing them here would fail on flags that the
// author's set-up has still to define; so they are looked for by hand.
func readSelection() selection {
	var s selection
	value := testflag.Value
	s.list = value("list") != ""
	s.run = topLevel(value("run"), false)
	s.skip = topLevel(value("skip"), true)
	if b := value("bench"); b != "" {
		s.bench = topLevel(b, false)
		if s.bench == nil {
			s.bench = regexp.MustCompile("")
		}
	}
	s.fuzz = topLevel(value("fuzz"), false)
	s.worker, _ = strconv.ParseBool(value("fuzzworker"))
	s.never = value("count") == "0"
	return s
}

// topLevel is the part of a -run or -skip pattern that decides about top-level
// names; nil if it says nothing about them. Patterns are alternatives separated
// by |, each a list of expressions for the levels of a test's name separated by
// /. whole: only alternatives of one level count, since -skip with more skips
// subtests, not the test.
func topLevel(pattern string, whole bool) *regexp.Regexp {
	if pattern == "" {
		return nil
	}
	var alternatives []string
	for _, alt := range splitOutside(pattern, '|') {
		levels := splitOutside(alt, '/')
		if whole && len(levels) > 1 {
			continue
		}
		alternatives = append(alternatives, "(?:"+Underscored(levels[0])+")")
	}
	if len(alternatives) == 0 {
		return nil
	}
	re, err := regexp.Compile(strings.Join(alternatives, "|"))
	if err != nil {
		return nil // m.Run will say so
	}
	return re
}

// Narrow returns what a -run or -skip pattern says about one top-level test, as a pattern that matches no other; "" if nothing.
func Narrow(pattern, top string) string {
	if pattern == "" {
		return ""
	}
	var alternatives []string
	for _, alt := range splitOutside(pattern, '|') {
		levels := splitOutside(alt, '/')
		if matches, _ := regexp.MatchString(Underscored(levels[0]), top); matches {
			levels[0] = rerun.Pattern(top)
			alternatives = append(alternatives, strings.Join(levels, "/"))
		}
	}
	return strings.Join(slices.Compact(alternatives), "|")
}

// Underscored replaces each space in an expression with an underscore, as package testing does before it matches a name.
func Underscored(expression string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return '_'
		}
		return r
	}, expression)
}

// splitOutside splits at a separator that stands outside brackets and
// parentheses, as package testing does.
func splitOutside(s string, sep byte) []string {
	var parts []string
	brackets, parens, start := 0, 0, 0
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '[':
			brackets++
		case ']':
			if brackets--; brackets < 0 { // an unmatched ] is legal
				brackets = 0
			}
		case '(':
			if brackets == 0 {
				parens++
			}
		case ')':
			if brackets == 0 {
				parens--
			}
		case '\\':
			i++
		case sep:
			if brackets == 0 && parens == 0 {
				parts = append(parts, s[start:i])
				start = i + 1
			}
		}
	}
	return append(parts, s[start:])
}

// runs reports whether a test, benchmark or fuzz target is going to run.
func (s selection) runs(t requirement.Test) bool {
	if s.list || s.never {
		return false
	}
	if s.skip != nil && s.skip.MatchString(t.Name) {
		return false
	}
	if fuzzed := s.fuzz != nil && strings.HasPrefix(t.Name, "Fuzz") && s.fuzz.MatchString(t.Name); fuzzed || s.worker {
		return fuzzed
	}
	if strings.HasPrefix(t.Name, "Benchmark") {
		return s.bench != nil && s.bench.MatchString(t.Name)
	}
	return s.run == nil || s.run.MatchString(t.Name)
}
