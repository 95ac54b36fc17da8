package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
)

// An event is a line of go test -json.
type event struct{ Action, Package, Test, Output string }

// A skip is a test or a check that has not run.
type skip struct{ test, message string }

// follow prints what go test would have printed without -json, and returns the skipped tests, and whether any has passed.
func follow(w io.Writer, events io.Reader, verbose bool) (skips []skip, passed bool, err error) {
	f := follower{w: w, verbose: verbose, pending: make(map[string][]event), parents: make(map[string]bool)}
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 64<<20)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(w, lines.Text())
			continue
		}
		f.handle(e)
	}
	for pkg := range f.pending { // go test was killed
		f.flush(pkg)
	}
	return f.skips, f.passed, lines.Err()
}

type follower struct {
	w       io.Writer
	verbose bool
	pending map[string][]event // by package, the output that is shown if that fails
	parents map[string]bool    // the tests that have subtests, each after its package
	passed  bool               // a test without subtests has passed
	skips   []skip
}

func (f *follower) handle(e event) {
	if f.verbose || e.Action == "build-output" {
		fmt.Fprint(f.w, e.Output)
	}
	switch e.Action {
	case "run":
		for parent := path.Dir(e.Test); parent != "." && parent != "/"; parent = path.Dir(parent) {
			f.parents[e.Package+" "+parent] = true
		}
	case "output":
		if !strings.HasPrefix(e.Output, "=== ") {
			f.pending[e.Package] = append(f.pending[e.Package], e)
		}
	case "pass", "skip", "fail":
		f.passed = f.passed || e.Action == "pass" && e.Test != "" && !f.parents[e.Package+" "+e.Test]
		f.end(e)
	}
}

func (f *follower) end(e event) {
	pending := f.pending[e.Package]
	switch {
	case e.Test == "":
		if e.Action != "fail" { // only the line that begins with ok
			f.pending[e.Package] = pending[max(len(pending)-1, 0):]
		}
		f.flush(e.Package)
	case e.Action == "fail":
		for i := range pending {
			if pending[i].Test == e.Test {
				pending[i].Test = "" // a pass in the next round of -count must not drop it
			}
		}
	default:
		var output strings.Builder
		for _, p := range pending {
			if p.Test == e.Test {
				output.WriteString(p.Output)
			}
		}
		f.pending[e.Package] = slices.DeleteFunc(pending, func(p event) bool { return p.Test == e.Test })
		if e.Action == "skip" {
			test := strings.TrimPrefix(e.Package, "github.com/distkit/dist/") + " " + e.Test
			f.skips = append(f.skips, skip{test: test, message: messageOf(output.String())})
		}
	}
}

func (f *follower) flush(pkg string) {
	if !f.verbose {
		for _, e := range f.pending[pkg] {
			fmt.Fprint(f.w, e.Output)
		}
	}
	delete(f.pending, pkg)
}

var (
	logEntry   = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: ?`)
	skipLine   = regexp.MustCompile(`(?m)^ *--- SKIP: .*`)
	scriptSkip = regexp.MustCompile(`(?m)^ *> (.*\bskip\b.*)`)
)

// messageOf returns the reason in the output of a skipped test, in one line. That is usually its last log entry.
func messageOf(output string) string {
	entries := logEntry.Split(skipLine.ReplaceAllString(output, ""), -1)
	message := entries[len(entries)-1]
	if commands := scriptSkip.FindAllStringSubmatch(message, -1); commands != nil { // testscript logs the whole script last
		message = commands[len(commands)-1][1]
	}
	return cmp.Or(strings.Join(strings.Fields(message), " "), "(no message)")
}
