// Package ginkgo reads the failures that Ginkgo prints. Its specs are no subtests, and it fails their test without a message.
package ginkgo

import (
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/text/lazy"
)

// A Failure is that of one spec.
type Failure struct {
	Message string // in one line
	File    string
	Line    int
	IsPanic bool
}

var (
	color    = lazy.Regexp(`\x1b\[[0-9;]*m`)
	start    = lazy.Regexp(`^\[(FAILED|PANICKED|TIMEDOUT)\] (.*)`)
	location = lazy.Regexp(`^In \[.*\] at: (.+?):(\d+)( @ .*)?$`)
)

// Failures returns the failures in the output of Ginkgo 2, in their order.
func Failures(output string) (all []Failure) {
	if !strings.Contains(output, " at: ") {
		return nil
	}
	var words []string
	var state string
	for line := range strings.Lines(color().ReplaceAllString(output, "")) {
		line = strings.TrimSpace(line)
		if m := start().FindStringSubmatch(line); m != nil {
			state, words = m[1], strings.Fields(m[2])
		} else if m := location().FindStringSubmatch(line); m != nil && state != "" {
			number, _ := strconv.Atoi(m[2])
			all = append(all, Failure{Message: strings.Join(words, " "), File: m[1], Line: number, IsPanic: state == "PANICKED"})
			state = ""
		} else if state != "" {
			words = append(words, strings.Fields(line)...)
		}
	}
	return all
}
