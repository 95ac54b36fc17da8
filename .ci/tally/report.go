package main

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// An expectation is one paragraph of the list of expected skips.
type expectation struct {
	reason   string
	patterns []*regexp.Regexp
}

func (e expectation) covers(s skip) bool {
	return slices.ContainsFunc(e.patterns, func(p *regexp.Regexp) bool { return p.MatchString(s.String()) })
}

func (s skip) String() string { return s.step + ": " + s.test + ": " + s.message }

// readList reads paragraphs of comments, which give a reason, and regular expressions.
func readList(path string) (list []expectation, err error) {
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

func readRecord(record io.Reader) (skips []skip, err error) {
	text, err := io.ReadAll(record)
	if err != nil {
		return nil, err
	}
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(string(text)))) {
		step, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		test, message, _ := strings.Cut(rest, "\t")
		skips = append(skips, skip{step, test, message})
	}
	return skips, nil
}

// report prints the recorded skips under their reasons, and the unexpected ones last.
func report(w io.Writer, record io.Reader, listPath string, strict bool) error {
	list, err := readList(listPath)
	if err != nil {
		return err
	}
	skips, err := readRecord(record)
	if err != nil {
		return err
	}
	total := len(skips)
	for _, e := range list {
		var tests []string
		for _, s := range skips {
			if e.covers(s) {
				tests = append(tests, s.name())
			}
		}
		if slices.Sort(tests); tests != nil {
			fmt.Fprintf(w, "skipped as expected:%s\n    %s\n", e.reason, strings.Join(slices.Compact(tests), "\n    "))
		}
		skips = slices.DeleteFunc(skips, e.covers)
	}
	for _, s := range skips {
		fmt.Fprintf(w, "NOT CHECKED: %s\n", s)
	}
	fmt.Fprintf(w, "skipped: %d, of which unexpected: %d\n", total, len(skips))
	if strict && len(skips) > 0 {
		return fmt.Errorf("-strict allows no unexpected skip: install what is missing, or give the reason in %s", listPath)
	}
	return nil
}

// name returns the test, or else the step and the message.
func (s skip) name() string {
	if s.test == "" {
		return s.step + ": " + s.message
	}
	return s.test
}
