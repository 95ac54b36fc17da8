package rerun

import (
	"cmp"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/sys/untracked"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/internal/text/shellword"
)

// A Command is a command line of go test, or of distkit simulate, for a POSIX shell.
type Command struct {
	Simulate string // "distkit simulate"; "" for go test

	Env     []string // NAME=value
	Flags   []string // of the go command
	Pattern string   // the value of -run
	Package string
	Select  []string // flags of a test framework that select tests or specs
	Args    []string // the package's own flags
}

// Test returns the command that runs only the named test or subtest of this binary, with the flags that have shaped this run.
func Test(name string) Command {
	c := Command{Pattern: Pattern(name), Package: ".", Args: testflag.Given(testflag.IsOwn)}
	if info, ok := debug.ReadBuildInfo(); ok && info.Path != "command-line-arguments.test" { // of go test FILE
		c.Package = cmp.Or(strings.TrimSuffix(info.Path, ".test"), c.Package)
	}
	for _, flag := range []string{"-race", "-tags"} {
		if value := goflags.Recorded(flag); value != "" {
			c.Flags = append(c.Flags, flag+"="+value)
		}
	}
	if testflag.Value("short") == "true" {
		c.Flags = append(c.Flags, "-short")
	}
	return c
}

// With returns the command with one more variable, in front of the others.
func (c Command) With(name, value string) Command {
	c.Env = slices.Insert(slices.Clone(c.Env), 0, name+"="+value)
	return c
}

// Untimed returns the command without the default -timeout of ten minutes.
func (c Command) Untimed() Command {
	c.Flags = append(slices.Clip(c.Flags), "-timeout=0")
	return c
}

// String returns the line. It has -v, because go test shows nothing of a named package that passes.
func (c Command) String() string {
	var words []string
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		words = append(words, name+"="+shellword.QuoteIfNeeded(value))
	}
	words = slices.Concat(words, []string{cmp.Or(c.Simulate, "go test"), "-v"})
	for _, flag := range c.Flags {
		words = append(words, shellword.QuoteIfNeeded(flag))
	}
	words = append(words, "-run", shellword.Quote(c.Pattern), shellword.QuoteIfNeeded(c.Package))
	for _, flag := range c.Select {
		words = append(words, shellword.Quote(flag))
	}
	if len(c.Args) > 0 {
		words = append(words, "-args") // or the go command would take a flag such as -n for its own
	}
	for _, arg := range c.Args {
		words = append(words, shellword.QuoteIfNeeded(arg))
	}
	return strings.Join(words, " ")
}

// Pattern returns the value of -run that selects only the named test or subtest.
func Pattern(test string) string {
	parts := strings.Split(test, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}

const distkitPath = "github.com/distkit/dist/cmd/distkit"

// Distkit returns the command that starts distkit in the directory of this binary's package.
func Distkit() string { return distkitIn(workdir.Start()) }

// Report returns the command with which a distkit renders the artifacts in a directory.
func Report(distkit, dir string) string { return distkit + " report " + shellword.QuoteIfNeeded(dir) }

// distkitIn prefers go tool, which works only if the module, or another of its workspace, lists the tool.
func distkitIn(dir string) string {
	isInModule := false
	for parent := ""; parent != dir; parent, dir = dir, filepath.Dir(dir) {
		mod := string(untracked.ReadFile(filepath.Join(dir, "go.mod")))
		isListed := !isInModule && strings.Contains(mod, distkitPath)
		if isListed || untracked.ReadFile(filepath.Join(dir, "go.work")) != nil {
			return "go tool distkit"
		}
		isInModule = isInModule || mod != ""
	}
	if !isInModule { // so the command has to be run elsewhere anyway
		return "go tool distkit"
	}
	return "go run -mod=mod " + distkitPath // a tidy go.sum lacks what only the tool needs
}
