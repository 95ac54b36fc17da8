// Package goflags reads the go command's flags from places that are not passed to the test binary
// as arguments: GOFLAGS, and the command line of the go test that runs this process.
package goflags

import (
	"os"
	"path/filepath"
	"strings"
)

// Split returns the flags in a value of GOFLAGS: separated by spaces, each as it is
// or in quotes of either kind.
func Split(goflags string) []string {
	var flags []string
	for {
		goflags = strings.TrimLeft(goflags, " \t\r\n")
		if goflags == "" {
			return flags
		}
		end, rest := strings.IndexAny(goflags, " \t\r\n"), 0
		if quote := goflags[0]; quote == '"' || quote == '\'' {
			goflags = goflags[1:]
			end, rest = strings.IndexByte(goflags, quote), 1
		}
		if end < 0 {
			return append(flags, goflags)
		}
		flags = append(flags, goflags[:end])
		goflags = goflags[end+rest:]
	}
}

// Value returns the value of the last flag -name=value or --name=value; "" if there
// is none.
func Value(flags []string, name string) string {
	value := ""
	for _, f := range flags {
		if n, v, hasValue, _ := SplitFlag(f); n == name && hasValue {
			value = v
		}
	}
	return value
}

// Loadable returns a value of GOFLAGS, for the go command in dir, that go/packages can use. That package runs the go command
// with modules turned off to get its version, and the go command then refuses -modfile without -mod. So Loadable adds -mod with
// its default value.
func Loadable(goflags, dir string) string {
	flags := Split(goflags)
	if Value(flags, "modfile") == "" || Value(flags, "mod") != "" {
		return goflags
	}
	mod := "readonly"
	if root := Root(dir); root != "" {
		if info, err := os.Stat(filepath.Join(root, "vendor")); err == nil && info.IsDir() {
			mod = "vendor"
		}
	}
	return goflags + " -mod=" + mod
}

// Root returns the root of the module that dir, an absolute path, belongs to; "" if
// there is none.
func Root(dir string) string {
	for {
		if info, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil && !info.IsDir() {
			return dir
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return ""
		}
		dir = parent
	}
}
