package distkit

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/tools/go/analysis/unitchecker"

	"github.com/distkit/dist/analyzer"
	"github.com/distkit/dist/cmd/internal/vettool"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/directive"
	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/internal/sys/proctree"
)

// Exit statuses, the same for every command.
const (
	exitOK      = 0
	exitFailed  = 1 // the tests or checks failed
	exitTrouble = 2 // usage or environment
)

// Main is the whole command, under whatever name it is built. It does not return.
func Main() {
	if c := process.Inherited(); c != nil {
		beNode(c)
	}
	if asked, err := vettool.Identify(os.Args[1:], "dist", os.Stdout); asked {
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(exitTrouble)
		}
		os.Exit(exitOK)
	}
	if calledByGoVet(os.Args[1:]) {
		unitchecker.Main(analyzer.Analyzer)
	}
	ctx, stop := proctree.NotifyContext(context.Background())
	status := run(ctx, os.Args[1:], streams{os.Stdin, os.Stdout, os.Stderr})
	stop()
	os.Exit(status)
}

// beNode is the life of a node that dist doctor starts: it answers until it is
// not wanted any more.
func beNode(c *process.Child) {
	c.Serve(func(context.Context, string, []byte) ([]byte, error) { return nil, nil }, func(*wire.Conn) {})
	c.Abandoned()
	os.Exit(exitTrouble)
}

// calledByGoVet reports whether go vet is asking, with this executable as its
// -vettool: whoever has dist needs no distvet. What go vet says is -V=full,
// -flags, or flags and the name of a .cfg file.
func calledByGoVet(args []string) bool {
	if len(args) == 0 {
		return false
	}
	return strings.HasPrefix(args[0], "-V=") || args[0] == "-flags" ||
		lookup(args[0]) == nil && strings.HasSuffix(args[len(args)-1], ".cfg")
}

// streams are what go test inherits, so files and not just readers and writers.
type streams struct{ in, out, err *os.File }

// A command is one word of the command line after dist.
//
// There is no library behind this: those that make commands and their
// completion want flags with two dashes, and dist's go into the same line as
// those of go test. Flags are package flag's, declared in one place per command
// from which both parsing and completion take them.
type command struct {
	name  string
	short string
	long  string
	words func() []string // what completion offers besides flags; nil for files and directories
	raw   bool            // the action reads the command line itself, see testLine
	setup func(*flag.FlagSet) action
}

// An action does what a command line says, after its flags have been read. args
// are what is left of it; for a raw command, all of it.
type action func(ctx context.Context, args []string, s streams) error

// commands are in the order in which help lists them. It is filled in init, as
// help itself refers to it.
var commands []*command

func init() {
	commands = []*command{
		{"simulate", "find the flakes of any Go tests, in a simulation", simulateHelp, nil, true, setupSimulate},
		{"test", "run go test and manage the tests' clusters", testHelp, nil, true, setupTest},
		{"search", "run the searches of some packages for a given time", searchHelp, nil, false, setupSearch},
		{"report", "render a run as an HTML timeline", reportHelp, reportedPackages, false, setupReport},
		{"doctor", "check whether this machine can run clusters", doctorHelp, nothing, false, setupDoctor},
		{"merge", "add up the results of searches on several machines", mergeHelp, nil, false, setupMerge},
		{"plan", "show which tests need clusters, and what dist would do", planHelp, nil, false, setupPlan},
		{"preset", "print the configuration of a built-in server", presetHelp, preset.Names, false, setupPreset},
		{"up", "start a cluster of a program and keep it running", upHelp, programNames, false, setupUp},
		{"down", "stop clusters started by distkit up", downHelp, clusterWords, false, setupDown},
		{"ps", "list running clusters", psHelp, nothing, false, setupPs},
		{"logs", "print the logs of a cluster's nodes", logsHelp, clusterWords, false, setupLogs},
		{"dump", "print the goroutine stacks of running nodes, or profile them", dumpHelp, dumpWords, false, setupDump},
		{"check", "check a saved history or a Jepsen history", checkHelp, nil, false, setupCheck},
		{"clean", "remove what killed runs left behind", cleanHelp, nothing, false, setupClean},
		{"completion", "print a shell completion script", completionHelp, shells, false, setupCompletion},
		{"version", "print the version", versionHelp, nothing, false, setupVersion},
		{"help", "explain a command or another topic", helpHelp, helpTopics, false, setupHelp},
	}
}

func nothing() []string { return []string{} }

func commandNames() []string {
	names := make([]string, len(commands))
	for i, c := range commands {
		names[i] = c.name
	}
	return names
}

func lookup(name string) *command {
	for _, c := range commands {
		if c.name == name {
			return c
		}
	}
	return nil
}

// failed is the error of a command that has said all there is to say.
type failed int

func (f failed) Error() string { return fmt.Sprintf("exit status %d", int(f)) }

// run is the whole command.
func run(ctx context.Context, args []string, s streams) int {
	name := "help"
	if len(args) > 0 {
		name, args = args[0], args[1:]
	}
	switch name {
	case "-h", "-help", "--help":
		name = "help"
	case "-version", "--version":
		name = "version"
	}
	if name == completing {
		complete(args, s.out)
		return exitOK
	}
	c := lookup(name)
	if c == nil {
		fmt.Fprintf(s.err, "distkit: unknown command %q%s %s\n", name, didYouMean("", name, commandNames()), asCalled("(go tool distkit help lists the commands)"))
		return exitTrouble
	}
	err := c.run(ctx, args, s)
	if errors.Is(err, flag.ErrHelp) {
		io.WriteString(s.out, asCalled(c.long))
		return exitOK
	}
	return complain(s.err, c.name, err)
}

// asCalled puts into a text the name by which the user can call this command. In
// texts that is "go tool distkit", which works wherever go.mod has the tool.
func asCalled(text string) string {
	return strings.ReplaceAll(text, "go tool distkit", ownCommand())
}

// installedAs is the name by which PATH has this executable; "" if it does not.
func installedAs() string {
	self, err := os.Executable()
	if err != nil {
		return ""
	}
	name := filepath.Base(os.Args[0])
	found, err := exec.LookPath(name)
	if err != nil {
		return ""
	}
	a, errA := os.Stat(self)
	b, errB := os.Stat(found)
	if errA != nil || errB != nil || !os.SameFile(a, b) {
		return ""
	}
	return strings.TrimSuffix(name, ".exe")
}

// complain prints an error and returns the exit status that goes with it.
// Mistakes in the packages begin with their position, where editors look for
// it, and are what a check is for; anything else is trouble.
func complain(w io.Writer, command string, err error) int {
	var (
		status   failed
		mistakes generator.Errors
		settings config.Errors
	)
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &mistakes):
		for _, m := range mistakes {
			if m.Pos.Filename == "" {
				fmt.Fprintf(w, "distkit %s: %v\n", command, m)
			} else {
				fmt.Fprintln(w, m)
			}
		}
		return exitFailed
	case errors.As(err, &settings):
		for _, e := range settings {
			if e.File == "" {
				fmt.Fprintf(w, "distkit %s: %v\n", command, e)
			} else {
				fmt.Fprintln(w, e)
			}
		}
		return exitTrouble
	}
	fmt.Fprintf(w, "distkit %s: %s\n", command, asCalled(err.Error()))
	return exitTrouble
}

// chdir does what the go command's -C does.
func chdir(dir string) error {
	if dir == "" {
		return nil
	}
	if err := os.Chdir(dir); err != nil {
		return fmt.Errorf("-C: %w", err)
	}
	return nil
}

// run reads the flags of a command line and does what it says.
func (c *command) run(ctx context.Context, args []string, s streams) error {
	flags := newFlags(c.name)
	act := c.setup(flags)
	if c.raw {
		return act(ctx, args, s)
	}
	args, err := parseFlags(flags, args)
	if err != nil {
		return err
	}
	return act(ctx, args, s)
}

// didYouMean is the end of a message about a word that is none of those there are.
func didYouMean(prefix, word string, words []string) string {
	if w := directive.Nearest(word, words); w != "" {
		return "; did you mean " + prefix + w + "?"
	}
	return ""
}

// Package flag has no other way to tell what was wrong.
var (
	unknownFlag = regexp.MustCompile(`^flag provided but not defined: -(.+)$`)
	wrongValue  = regexp.MustCompile(`^invalid (?:boolean )?value "(.*)" for (?:flag )?-([\w-]+): parse error$`)
)

// meant adds to an error of package flag what must have been meant.
func meant(flags *flag.FlagSet, err error) string {
	if m := unknownFlag.FindStringSubmatch(err.Error()); m != nil {
		return didYouMean("-", m[1], flagNames(flags))
	}
	m := wrongValue.FindStringSubmatch(err.Error())
	if m == nil {
		return ""
	}
	value, _ := flags.Lookup(m[2]).Value.(flag.Getter)
	if value == nil {
		return ""
	}
	switch value.Get().(type) {
	case time.Duration:
		if _, err := strconv.ParseFloat(m[1], 64); err == nil {
			return fmt.Sprintf("; a duration has a unit: did you mean %[1]ss, or %[1]sm?", m[1])
		}
		return "; a duration is a number with a unit, such as 30s or 1h30m"
	case int:
		return "; it must be a whole number"
	case bool:
		return "; it must be true or false"
	}
	return ""
}

func flagNames(flags *flag.FlagSet) (names []string) {
	flags.VisitAll(func(f *flag.Flag) { names = append(names, f.Name) })
	return names
}

// noArguments is for commands that take none, or no more.
func noArguments(command string, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unexpected argument %q (go tool distkit help %s)", args[0], command)
	}
	return nil
}

// newFlags returns a flag set that leaves all printing to its caller.
func newFlags(command string) *flag.FlagSet {
	flags := flag.NewFlagSet(command, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() {}
	return flags
}

// parseFlags reads flags wherever they stand before a "--", and returns what
// else there is. Its errors say where help is.
func parseFlags(flags *flag.FlagSet, args []string) (rest []string, err error) {
	for {
		if err := flags.Parse(args); err != nil {
			if !errors.Is(err, flag.ErrHelp) {
				err = fmt.Errorf("%v%s (go tool distkit help %s lists the flags)", err, meant(flags, err), flags.Name())
			}
			return nil, err
		}
		left := flags.Args()
		ended := len(args) > len(left) && args[len(args)-len(left)-1] == "--"
		if len(left) == 0 || ended {
			return append(rest, left...), nil
		}
		rest, args = append(rest, left[0]), left[1:]
	}
}

// printJSON writes what a command has found for other programs.
func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(v); err != nil {
		return fmt.Errorf("print JSON: %w", err)
	}
	return nil
}
