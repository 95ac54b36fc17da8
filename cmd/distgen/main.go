package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/internal/text/progress"
)

// Exit statuses. As with diff, 1 is an answer and 2 is trouble.
const (
	exitOK      = 0
	exitDiffers = 1
	exitError   = 2
)

func main() {
	// It ends before there is much to collect.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	status := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

// run is the whole command.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	c, err := parse(args, stdout)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "distgen: %v\n", err)
		return exitError
	case c.version:
		fmt.Fprintf(stdout, "distgen %s\n", version())
		return exitOK
	}
	unmatched := 0
	if len(c.options.Patterns) > 0 || c.diff {
		c.options.Unmatched = func(pattern string) {
			unmatched++
			fmt.Fprintf(stderr, "distgen: warning: %q matched no packages\n", pattern)
		}
	}
	stop := progress.ShowLoading(ctx, "distgen", stderr)
	pkgs, err := generator.Generate(ctx, c.options)
	stop()
	if err == nil && c.diff && unmatched == max(len(c.options.Patterns), 1) { // as go vet does
		err = errors.New("no packages to check")
	}
	status := exitOK
	if err != nil {
		report(stderr, err)
		status = exitError
	}
	// What could be found out is worth having in spite of mistakes elsewhere.
	for _, p := range pkgs {
		for _, w := range p.Warnings {
			fmt.Fprintln(stderr, w)
		}
		for _, f := range p.Findings {
			if f.Code == vet.Unused { // nothing else would tell an author who does not run distvet
				fmt.Fprintln(stderr, f)
			}
		}
		warnOfMain(stderr, p.Findings)
		for i := range p.Files {
			f := &p.Files[i]
			if !f.Stale() {
				continue
			}
			name := c.name(f.Path)
			isUnneeded := f.New == nil
			mustStay := isUnneeded && c.mayBeReadLater(f)
			switch {
			case isUnneeded && isPlaceholder(f.Old) && (c.diff || mustStay):
				continue // it has no code, and -diff has to pass after go generate
			case c.diff:
				stdout.Write(unified(name, f))
				status = max(status, exitDiffers)
				continue
			case !c.dryRun:
				if mustStay {
					f.New = placeholder(f)
				}
				if err := f.Commit(); err != nil {
					report(stderr, err)
					status = exitError
					continue
				}
			}
			if isPlaceholder(f.New) {
				fmt.Fprintf(stdout, "emptied %s, which go generate removes when it reads the file\n", name)
				continue
			}
			fmt.Fprintf(stdout, "%s %s\n", c.verb(f), name)
		}
	}
	return status
}

// warnOfMain prints the findings about TestMain, which is the one part of a bootstrap that distgen
// may have to leave to the author. They are no mistakes: a TestMain can get to dist.Main in ways that
// the analyzer cannot follow, and what it does first may be harmless on nodes.
func warnOfMain(w io.Writer, findings generator.Errors) {
	var code vet.Code
	for _, f := range findings {
		if f.Code == vet.NoMain || f.Code == vet.LateMain {
			fmt.Fprintln(w, f)
			code = f.Code
		}
	}
	if code == "" {
		return
	}
	wrapper, _ := vet.Lookup(string(vet.LateMain))
	fmt.Fprint(w, "\tNodes run this binary, too. Setup and cleanup go into a wrapper, which only the test process runs:\n\n")
	for line := range strings.SplitSeq(wrapper.Good, "\n") {
		fmt.Fprintln(w, strings.TrimRight("\t\t"+line, "\t"))
	}
	fmt.Fprintf(w, "\n\tIf TestMain is right as it is, write above it: //dist:ignore %s REASON\n", code)
}

// A command is what the command line asks for.
type command struct {
	options generator.Options
	dir     string // what file names are shown relative to
	dryRun  bool
	diff    bool
	version bool
}

const usage = `usage: distgen [-n | -diff] [-C dir] [-tags list] [packages]

Distgen writes the dist_gen_test.go files of the packages whose tests need
clusters, and removes those that nothing needs any more. Packages are specified as
for go test; the default is the current directory. A file stands for its package,
so that a commit hook can pass the changed files. At the root of a workspace, ./...
stands for all its modules; if that root is a module itself, use the pattern "work".

Add this line to a package, and go generate keeps its files up to date:

  //go:generate go tool distgen

go generate fails if a file that it has listed is missing. So under go generate,
distgen may empty an unneeded file instead, and go generate removes the file when it
reads it. If an emptied file is left, as in a package that go generate did not visit
afterwards, it is harmless: -diff ignores it, and you can delete it.

In CI, distgen -diff ./... checks that the files are up to date. For tests behind
build tags, run distgen with the same -tags. go generate -tags is enough if the
//go:generate line is itself in a file behind those tags.

GOOS=windows go generate ends with "exec format error": it builds distgen for that
system. To generate for another operating system:

  GOOS=windows "$(go tool -n distgen)" ./...

Exit status: 0; 1 if -diff found a difference, 2 for mistakes.

`

// parse reads the command line. What it writes to stdout is the help asked for;
// its errors fit on one line.
func parse(args []string, stdout io.Writer) (*command, error) {
	c := new(command)
	c.options.Lenient = true // go generate may be about to mend a mock, once we are done
	flags := flag.NewFlagSet("distgen", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.BoolVar(&c.dryRun, "n", false, "print what would be written and removed, change nothing")
	flags.BoolVar(&c.diff, "diff", false, "print what would change as a unified diff, change nothing;\nexit with 1 if anything would")
	flags.StringVar(&c.options.Dir, "C", "", "change to `dir` first")
	flags.StringVar(&c.options.Tags, "tags", "", "build with these tags, a comma-separated `list`, as go test does")
	flags.BoolVar(&c.version, "version", false, "print the version")
	if err := flags.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			io.WriteString(stdout, usage)
			flags.SetOutput(stdout)
			flags.PrintDefaults()
			return nil, err
		}
		return nil, fmt.Errorf("%w (distgen -help lists the flags)", err)
	}
	if c.dryRun && c.diff {
		return nil, errors.New("-n and -diff exclude each other: -diff changes nothing either")
	}
	for _, p := range flags.Args() {
		if strings.HasPrefix(p, "-") {
			return nil, fmt.Errorf("flag %s after the packages: put flags first", p)
		}
	}
	c.options.Patterns = flags.Args()
	if c.options.Dir != "" {
		if info, err := os.Stat(c.options.Dir); err != nil {
			return nil, fmt.Errorf("-C: %w", err)
		} else if !info.IsDir() {
			return nil, fmt.Errorf("-C: %s is not a directory", c.options.Dir)
		}
	}
	// go generate does not tell us its -tags, but the file whose line it follows.
	var err error
	if file := os.Getenv("GOFILE"); file != "" {
		if c.options.File, err = filepath.Abs(file); err != nil {
			return nil, err
		}
	}
	c.dir, err = filepath.Abs(c.options.Dir)
	return c, err
}

// verb says what becomes of a stale file.
func (c *command) verb(f *generator.File) string {
	switch {
	case c.dryRun && f.New == nil:
		return "would remove"
	case c.dryRun:
		return "would write"
	case f.New == nil:
		return "removed"
	}
	return "wrote"
}

// name returns a file's name as people would type it.
func (c *command) name(path string) string {
	if rel, err := filepath.Rel(c.dir, path); err == nil && filepath.IsLocal(rel) {
		return rel
	}
	return path
}

// report prints an error; mistakes in the packages begin with their position,
// where editors look for it.
func report(w io.Writer, err error) {
	if mistakes := (generator.Errors)(nil); errors.As(err, &mistakes) {
		for _, m := range mistakes {
			if m.Pos.Filename == "" {
				fmt.Fprintf(w, "distgen: %v\n", m)
			} else {
				fmt.Fprintln(w, m)
			}
		}
		return
	}
	fmt.Fprintf(w, "distgen: %v\n", err)
}

// unified returns the change of f as a patch that patch and git apply take.
func unified(name string, f *generator.File) []byte {
	name = filepath.ToSlash(name)
	from, to := "a/"+name, "b/"+name
	if f.Old == nil {
		from = "/dev/null"
	}
	if f.New == nil {
		to = "/dev/null"
	}
	return diff.Diff(from, f.Old, to, f.New)
}

// version returns the version of the module that the command was built from.
func version() string {
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Version != "" {
		for _, m := range append(info.Deps, &info.Main) {
			if m.Path == "github.com/distkit/dist" {
				return m.Version
			}
		}
	}
	return "(unknown)"
}
