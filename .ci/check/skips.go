package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

const skipsFile = ".ci/skips"

// A skip is a test that has not run or, without a Test, a whole check.
type skip struct{ Test, Message string }

func (s skip) isCheck() bool { return s.Test == "" }

// readSkips reads the file to which tally and the function skip of .ci/tools append. If there is none, nothing was skipped.
func readSkips(file string) (skips []skip, err error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(string(text)))) {
		test, message, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		skips = append(skips, skip{test, message})
	}
	return skips, nil
}

// An expectation is one paragraph of the list of expected skips.
type expectation struct {
	reason   string
	patterns []*regexp.Regexp
}

type expectations []expectation

// readExpectations reads paragraphs of comments, which give a reason, and regular expressions.
func readExpectations(path string) (list expectations, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		var e expectation
		for line := range strings.Lines(strings.TrimSpace(paragraph)) {
			line = strings.TrimSpace(line)
			if comment, ok := strings.CutPrefix(line, "#"); ok {
				e.reason += comment
				continue
			}
			pattern, err := regexp.Compile(line)
			switch {
			case err != nil:
				return nil, fmt.Errorf("%s: %w", path, err)
			case e.reason == "":
				return nil, fmt.Errorf("%s: %q has no reason: put a comment above it", path, line)
			case pattern.MatchString(""):
				return nil, fmt.Errorf("%s: %q would expect every skip: remove it", path, line)
			}
			e.patterns = append(e.patterns, pattern)
		}
		list = append(list, e)
	}
	return list, nil
}

// reason returns why a skip of a step is expected, or "" if it is not.
func (list expectations) reason(step string, s skip) string {
	text := step + ": " + s.Test + ": " + s.Message
	for _, e := range list {
		if slices.ContainsFunc(e.patterns, func(p *regexp.Regexp) bool { return p.MatchString(text) }) {
			return e.reason
		}
	}
	return ""
}

// cover reports whether each of a step's skips is expected.
func (list expectations) cover(step string, skips []skip) bool {
	return !slices.ContainsFunc(skips, func(s skip) bool { return list.reason(step, s) == "" })
}

// report prints the skips under their reasons, and then the unexpected ones under their messages.
// It includes those of remembered steps.
func (list expectations) report(w io.Writer, results []result) {
	expected, unexpected := make(map[string][]string), make(map[string][]string)
	for _, r := range results {
		for _, s := range r.Skips {
			name := strings.TrimSuffix(r.Step+": "+s.Test, ": ")
			if reason := list.reason(r.Step, s); reason != "" {
				expected[reason] = append(expected[reason], name)
			} else {
				unexpected[s.Message] = append(unexpected[s.Message], name)
			}
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(expected)) {
		fmt.Fprintf(w, "skipped as expected:%s\n%s", reason, indented(firstFew(expected[reason])))
	}
	for _, message := range slices.Sorted(maps.Keys(unexpected)) {
		fmt.Fprintf(w, "NOT CHECKED: %s\n%s", message, indented(unexpected[message]))
	}
}
