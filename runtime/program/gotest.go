package program

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/gotest/goflags"
)

// moduleFlags returns the -mod and -modfile that the tests were built with: by the
// command line of the go test that runs this process, or by GOFLAGS. Go notes neither
// in a test binary. The file is absolute, because the program is built elsewhere.
var moduleFlags = sync.OnceValue(func() []string {
	args, dir := goTest()
	if dir == "" {
		dir = TestedModule()
	}
	return moduleFlagsOf(args, goflags.Split(os.Getenv("GOFLAGS")), dir)
})

func moduleFlagsOf(args, env []string, dir string) []string {
	values := map[string]string{"mod": goflags.Value(env, "mod"), "modfile": goflags.Value(env, "modfile")}
	for i, arg := range args {
		name, value, ok := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(arg, "-"), "-"), "=")
		if name == "args" {
			break // the rest is for the tests
		}
		if _, wanted := values[name]; !wanted || !strings.HasPrefix(arg, "-") {
			continue
		}
		if !ok && i+1 < len(args) {
			value = args[i+1]
		}
		values[name] = value
	}
	var flags []string
	if mod := values["mod"]; mod != "" {
		flags = append(flags, "-mod="+mod)
	}
	if file := values["modfile"]; file != "" {
		if !filepath.IsAbs(file) {
			file = filepath.Join(dir, file)
		}
		flags = append(flags, "-modfile="+file)
	}
	return flags
}

// fits reports whether a -modfile is for the module that dir is in: distributed.toml
// may be in another one than the tests.
func fits(file, dir string) bool {
	root := goflags.Root(dir)
	return root != "" && modulePath(file) == modulePath(filepath.Join(root, "go.mod"))
}

// modulePath returns the module line of a go.mod.
func modulePath(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	for line := range bytes.Lines(text) {
		if fields := strings.Fields(string(line)); len(fields) > 1 && fields[0] == "module" {
			return strings.Trim(fields[1], "\"`")
		}
	}
	return ""
}
