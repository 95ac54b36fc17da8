package main

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// inputs are the files that a step is there to test.
type inputs struct {
	named  patterns // by its command
	listed patterns // by its row
	areas  patterns
}

// include reports whether a file is one of them. The tests of an area are not: no other test can import them.
func (in *inputs) include(file string) bool {
	isTest := strings.HasSuffix(file, "_test.go") && !isTestData(file)
	return in.named.match(file) || in.listed.match(file) || !isTest && in.areas.match(file)
}

var namedPath = regexp.MustCompile(`(?:^|[\s="'])\./([\w./-]*)(?:\{([\w./,-]+)\}([\w./-]*))?`)

// namedPaths returns the words of a command that begin with ./, without that prefix. It expands one pair of braces, as bash does.
func namedPaths(command string) (named patterns) {
	for _, match := range namedPath.FindAllStringSubmatch(command, -1) {
		before, alternatives, after := match[1], match[2], match[3]
		for alternative := range strings.SplitSeq(alternatives, ",") {
			named = append(named, before+alternative+after)
		}
	}
	return named
}

func isTestData(file string) bool { return strings.Contains("/"+file, "/testdata/") }

// patterns select files of the checkout, much as the go command's patterns select packages:
//
//	dir/...   all files below dir
//	dir       the files in dir, and all below dir/testdata
//	dir/*.go  the files that match, as for [path.Match]
//
// The first two forms leave Markdown files out, unless they are test data: no test reads a README unless it names it.
type patterns []string

// match reports whether any of the patterns selects a file, whose path is relative to the checkout.
func (ps patterns) match(file string) bool {
	return slices.ContainsFunc(ps, func(pattern string) bool { return matches(pattern, file) })
}

func matches(pattern, file string) bool {
	if pattern == file {
		return true
	}
	if strings.Contains(pattern, "*") {
		ok, _ := path.Match(pattern, file)
		return ok
	}
	if path.Ext(file) == ".md" && !isTestData(file) {
		return false
	}
	if dir, ok := strings.CutSuffix(pattern, "..."); ok {
		return strings.HasPrefix(file, dir)
	}
	return path.Dir(file) == pattern || strings.HasPrefix(file, pattern+"/testdata/")
}
