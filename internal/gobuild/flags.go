package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/inputs"
)

// Flags are the flags for go build, so that a program is built like the tests. They come after the flags in GOFLAGS.
type Flags struct {
	Args []string `json:"args,omitempty"` // "-race", "-tags=integration"
	Env  []string `json:"env,omitempty"`  // "CGO_ENABLED=0"
	Dir  string   `json:"dir,omitempty"`  // what paths and patterns in Args and GOFLAGS are relative to; "": Options.Dir
}

// TestFlags returns the flags to build programs with, as this test binary was built. coverMode is testing.CoverMode(). To
// [OwnFlags] it adds the flags on the command line of go test, which take a while to find, and are only found on Linux.
func TestFlags(coverMode string) Flags {
	variable, _ := goflags.Partition(goflags.Split(os.Getenv("GOFLAGS"))) // Go's test cache notes this read
	args, dir := commandLine()
	f := OwnFlags(coverMode)
	f.Dir = cmp.Or(dir, inputs.Module())
	f.Args = goflags.Rebase(append(goflags.OfCommandLine(append(variable, args...)), f.Args...), f.Dir, f.Dir)
	return f
}

var commandLine = sync.OnceValues(goTest)

// OwnFlags returns the flags that Go has recorded in this test binary.
func OwnFlags(coverMode string) Flags {
	var settings []debug.BuildSetting
	if info, ok := debug.ReadBuildInfo(); ok {
		settings = info.Settings
	}
	return flagsOf(settings, coverMode)
}

// Has reports whether a boolean flag is on: "-race", "-cover".
func (f Flags) Has(name string) bool {
	return goflags.IsOn(f.Args, strings.TrimPrefix(name, "-"))
}

func flagsOf(settings []debug.BuildSetting, coverMode string) Flags {
	var f Flags
	for _, s := range settings {
		switch {
		case s.Key == "-compiler" || s.Key == "-cover" || s.Key == "-covermode" || s.Key == "-pgo":
		case s.Key == "-buildmode" && s.Value == "exe":
		case strings.HasPrefix(s.Key, "-"):
			f.Args = append(f.Args, s.Key+"="+s.Value)
		case s.Key == "CGO_ENABLED" || strings.HasPrefix(s.Key, "CGO_") || strings.HasPrefix(s.Key, "GO"):
			f.Env = append(f.Env, s.Key+"="+s.Value)
		}
	}
	if coverMode != "" {
		f.Args = append(f.Args, "-cover", "-covermode="+coverMode)
	}
	return f
}

// ResolveFlags moves all flags that change the executable into Options.Flags.Args and Overlay. GOFLAGS keeps only the other flags,
// because the go command would resolve its paths relative to another directory.
func (b *Builder) ResolveFlags(ctx context.Context) (err error) {
	variable := value(append(b.Options.Environ(), b.Options.Flags.Env...), "GOFLAGS")
	if variable == "" { // go env -w may have set it
		cmd := b.Command(ctx, "env", "-json=false", "GOFLAGS") // a -json among the flags would apply to go env too
		cmd.Env = append(cmd.Env, "GOTOOLCHAIN=local")
		out, err := cmd.Output()
		if err != nil {
			return b.BuildError(Stderr(err), err)
		}
		variable = string(out)
	}
	args, others := goflags.Partition(goflags.Split(variable))
	b.Options.Env = append(b.Options.Environ(), "GOFLAGS="+goflags.Join(append(others, "-buildvcs=false"))) // never empty, or the value of go env -w would apply

	from := cmp.Or(b.Options.Flags.Dir, b.Options.Dir)
	args = goflags.Rebase(append(args, b.Options.Flags.Args...), from, b.Options.Dir)
	if file := goflags.Value(args, "modfile"); file != "" && !fits(file, b.Options.Dir) {
		args = goflags.Without(args, "modfile")
	}
	// Versions, and the hook of instrument, are built in modules that lack the user's tools.
	if words := goflags.Split(goflags.Value(args, "toolexec")); len(words) > 2 && words[0] == "go" && words[1] == "tool" {
		if path, err := b.Command(ctx, "-C", from, "tool", "-n", words[2]).Output(); err == nil {
			words[2] = strings.TrimSpace(string(path))
			args = append(goflags.Without(args, "toolexec"), "-toolexec="+goflags.Join(words[2:]))
		}
	}
	if b.Overlay, err = goflags.ReadOverlay(goflags.Value(args, "overlay"), from); err != nil {
		return b.Refuse(err.Error())
	}
	if !b.IsTestBinary() {
		maps.DeleteFunc(b.Overlay, func(seen, _ string) bool { return strings.HasSuffix(seen, "_test.go") })
	}
	b.Options.Flags.Args = goflags.Without(args, "overlay") // its name often differs in each run, so it is not part of the key
	return nil
}

// Refuse returns the error for flags that cannot be honoured. No machine could honour them, so it never skips a test.
func (b *Builder) Refuse(problem string) error {
	return b.CompileError([]string{problem}, errors.New(problem))
}

// flagFiles returns the files that the flags add to the sources.
func (b *Builder) flagFiles() []string {
	files := append(slices.Sorted(maps.Values(b.Overlay)), goflags.Value(b.Options.Flags.Args, "pgo"))
	return slices.DeleteFunc(files, func(name string) bool { return !filepath.IsAbs(name) })
}

// IsOpaque reports whether only the go command can tell that the executable is up to date.
func (b *Builder) IsOpaque() bool {
	args := b.Options.Flags.Args
	return goflags.IsOn(args, "a") || goflags.IsOn(args, "toolexec") || goflags.IsOn(args, "buildvcs")
}

// FlagState returns a fingerprint of the overlay and of the files that the build flags name.
func (b *Builder) FlagState() string {
	state := fmt.Sprint(b.Overlay)
	for _, name := range b.flagFiles() {
		text, _ := os.ReadFile(name) // the go command reports a file that it needs and cannot read
		state += fmt.Sprintf(" %x", sha256.Sum256(text))
	}
	return state
}

// expired has the directories of the opaque builds that this process has asked for.
var expired sync.Map

// expire makes an opaque build run once in each process. The caller has locked dir.
func (b *Builder) expire(dir string) {
	if !b.IsOpaque() {
		return
	}
	if _, again := expired.LoadOrStore(dir, true); again {
		b.Options.Flags.Args = goflags.Without(b.Options.Flags.Args, "a")
	} else {
		forget(dir)
	}
}

// flagInputs returns the inputs that keep Go's test cache from reusing a result for a run with other flags.
func (b *Builder) flagInputs() []string {
	if len(b.Overlay) > 0 || b.IsOpaque() {
		return append(b.flagFiles(), inputs.Unknown)
	}
	return b.flagFiles()
}

// Matches reports whether a pattern in a flag matches a package, which must not be in the standard library.
func (b *Builder) Matches(pattern string, p *Package) bool {
	switch pattern {
	case "":
		return !p.DepOnly
	case "work":
		return p.Module != nil && p.Module.Main
	}
	return preempt.Matches(pattern, b.Options.Dir, p.Path(), p.Dir)
}

// CoverFlags returns the flag, if any, that adapts -coverpkg to this build.
func (b *Builder) CoverFlags() []string {
	list := goflags.Value(b.Options.Flags.Args, "coverpkg")
	if list == "" || !goflags.IsOn(b.Options.Flags.Args, goflags.Coverage...) {
		return nil
	}
	patterns := strings.Split(list, ",")
	for i, pattern := range patterns {
		if isEdited := len(b.Program.Instrument) > 0 || b.Variant != nil; isEdited && slices.Contains([]string{"all", "std", "..."}, pattern) {
			patterns[i] = "work" // the hook does not link with a covered standard library
		}
	}
	if !b.IsTestBinary() {
		patterns = append(patterns, b.Program.Package) // only a covered main package writes the counters
	}
	return []string{"-coverpkg=" + strings.Join(patterns, ",")}
}

// checkOverlay returns an error if coverage has undone the overlay: the cover tool reads the original files.
func (b *Builder) checkOverlay(packages []Package) error {
	if !goflags.IsOn(b.Options.Flags.Args, goflags.Coverage...) || b.IsTestBinary() || b.Program.Failpoints {
		return nil
	}
	patterns := strings.Split(cmp.Or(goflags.Value(b.Options.Flags.Args, "coverpkg"), "work"), ",")
	for _, p := range packages {
		for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
			path := filepath.Join(p.Dir, name)
			if b.Overlay[path] != "" && (!p.DepOnly || slices.ContainsFunc(patterns, func(pattern string) bool { return b.Matches(pattern, &p) })) {
				return b.Refuse(fmt.Sprintf("-overlay replaces %s, but with -cover the go command compiles the original: run without one of the two flags", path))
			}
		}
	}
	return nil
}

// fits reports whether a -modfile is for the module that dir is in: distributed.toml may be in a different module than the tests.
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

// IsRunByGoTest reports whether go test has just built this process's executable. It is false after go test -c.
func IsRunByGoTest() bool {
	_, dir := commandLine()
	return dir != ""
}
