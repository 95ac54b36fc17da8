// Package rerun writes the shell commands that run a test again.
package rerun

import (
	"cmp"
	"regexp"
	"runtime/debug"
	"strings"
)

// Command returns the command that runs only the named test or subtest of this binary.
func Command(test string) string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	command, pkg := "go test -v", "."
	if info, ok := debug.ReadBuildInfo(); ok {
		pkg = cmp.Or(strings.TrimSuffix(info.Path, ".test"), pkg)
		for _, setting := range info.Settings {
			if setting.Key == "-tags" || setting.Key == "-race" {
				command += " " + setting.Key + "=" + setting.Value
			}
		}
	}
	return command + " -run " + Quote(strings.Join(parts, "/")) + " " + pkg
}

// Quote makes one word of s for a POSIX shell.
func Quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
