// Package rerun has the shell commands, and the environment, that run a test again.
package rerun

import (
	"cmp"
	"os"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/text/shellword"
)

// Command returns the command that runs only the named test or subtest of this binary. flags are for the binary.
func Command(test string, flags ...string) string { return Matching(Pattern(test), flags...) }

// Matching is like Command, for a value of -run.
func Matching(pattern string, flags ...string) string {
	command, pkg := "go test -v", "."
	if info, ok := debug.ReadBuildInfo(); ok {
		pkg = cmp.Or(strings.TrimSuffix(info.Path, ".test"), pkg)
	}
	for _, flag := range []string{"-race", "-tags"} {
		if value := goflags.Recorded(flag); value != "" {
			command += " " + flag + "=" + value
		}
	}
	command += " -run " + shellword.Quote(pattern) + " " + pkg
	for _, flag := range flags {
		command += " " + shellword.Quote(flag)
	}
	return command
}

// Pattern returns the value of -run that selects only the named test or subtest.
func Pattern(test string) string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

// Env returns the environment before init functions, TestMain and the test have changed it, as they will again.
func Env() []string {
	text, err := os.ReadFile("/proc/self/environ")
	if err != nil {
		return os.Environ()
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == 0 })
}
