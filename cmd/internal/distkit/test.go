package distkit

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/generator"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/inspect"
	"github.com/distkit/dist/internal/sys/lockfile"
	"github.com/distkit/dist/internal/sys/nodefiles"
	buildprogress "github.com/distkit/dist/internal/text/progress"
)

const testHelp = `usage: go tool distkit test [flags] [packages] [-- go test flags]

Runs go test, and prepares what distributed tests need. If a bootstrap is missing or
stale, distkit generates one for this run without writing to the source tree. If a
mistake makes a test's requirements ambiguous, no test runs. Other distvet findings
are printed, and the tests run. The output and exit status of go test are passed
through unchanged. A package that does not compile fails, and the other packages are
still tested. One line on standard error summarizes the tests that need clusters.

Flags of go test and of the test binaries are passed through. Put -- before such a
flag only if its name clashes with one of these:

  -only             run only the tests that need clusters; packages without any are skipped
  -mode MODE        auto, manual or off (distributed tests are skipped); sets DIST_CLUSTER_MODE
  -max-nodes N      largest cluster one test may have; sets DIST_CLUSTER_MAX_NODES
  -reuse WHEN       auto, always or never; sets DIST_CLUSTER_REUSE
  -engine NAME      what starts nodes; sets DIST_CLUSTER_ENGINE
  -debug NODES      have nodes (node-2, or a list node-1,node-3) wait for a debugger; sets DIST_DEBUG
  -verbose          print what was generated, and run the tests with -v
  -C dir            change to dir first

With -cover, coverage of [program.NAME] programs is included: it is added to the
-coverprofile file, or printed on standard error if there is none. With -debug, the
tests are built for debugging and have no -timeout unless you pass one.

With -json, a flag of go test, the summary is a JSON object on one line. With
-vet=off, neither go vet nor distvet runs.

Examples:

  go tool distkit test ./...
  go tool distkit test -run TestLeader -count=3 -v ./raft
  go tool distkit test -only -max-nodes=3 ./...
  go tool distkit test -debug node-2 -run TestLeader ./raft
  go tool distkit test -mode=off ./...            the other tests: those that need clusters are skipped
  go tool distkit test ./... -- -mode=fast        a flag -mode of the test binaries

Exit status: that of go test (0, or 1 if tests failed); 1 if there are mistakes
in the tests, 2 for usage and environment.
`

// A testRun is one run of dist test.
type testRun struct {
	streams
	line     *testLine
	only     bool
	verbose  bool
	ci       string               // the service that was detected
	tmp      string               // a directory of this run's own
	packages []*generator.Package // those with something distributed
	unbuilt  error                // what is wrong with others that cannot be built
	own      *flag.FlagSet        // the flags of dist test itself
	given    map[string]string    // the flag that has set a variable, by the variable
}

// testSettings are the flags that override a key of the configuration.
var testSettings = map[string]string{
	"mode":      "DIST_CLUSTER_MODE",
	"max-nodes": "DIST_CLUSTER_MAX_NODES",
	"reuse":     "DIST_CLUSTER_REUSE",
	"engine":    "DIST_CLUSTER_ENGINE",
	"debug":     session.EnvDebug,
}

func setupTest(own *flag.FlagSet) action {
	r := &testRun{own: own, given: make(map[string]string)}
	own.BoolVar(&r.only, "only", false, "")
	own.BoolVar(&r.verbose, "verbose", false, "")
	dir := own.String("C", "", "")
	settings := make(map[string]string) // by variable
	for name, variable := range testSettings {
		own.Func(name, "", func(v string) error {
			settings[variable], r.given[variable] = v, "-"+name
			return nil
		})
	}
	return func(ctx context.Context, args []string, s streams) (err error) {
		r.streams = s
		if r.line, err = parseTestLine(args, own); err != nil {
			return err
		}
		if err := chdir(*dir); err != nil {
			return err
		}
		// Into our own environment, for all that runs below and for config.
		for variable, v := range settings {
			os.Setenv(variable, v)
		}
		return r.start(ctx)
	}
}

func (r *testRun) start(ctx context.Context) error {
	// Whoever reads what we say may have had enough, as head has: that is no
	// reason to end without cleaning up.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	endWithGoRun()
	if err := r.checkEnvironment(); err != nil {
		return err
	}
	if r.verbose && r.line.value("v") == "" {
		r.line.set("v", "true")
	}

	var err error
	var lock *lockfile.File
	if r.tmp, lock, err = makeTestDir(""); err != nil {
		return fmt.Errorf("make a directory for this run: %w", err)
	}
	defer lock.Remove()
	defer nodefiles.RemoveAll(r.tmp)
	if os.Getenv(session.EnvDebug) != "" && r.runsTests() {
		if err := r.prepareDebugging(); err != nil {
			return err
		}
	}
	return r.run(ctx)
}

// checkEnvironment reports settings that are wrong whatever the tests are. What
// is wrong in a distributed.toml concerns the packages it holds for.
func (r *testRun) checkEnvironment() error {
	cfg, err := config.Load("")
	var problems config.Errors
	if errors.As(err, &problems) {
		problems = slices.DeleteFunc(slices.Clone(problems), func(e *config.Error) bool { return e.Env == "" })
		for i, e := range problems {
			if name := r.given[e.Env]; name != "" { // the user has typed that, and no variable
				blamed := *e
				blamed.Problem = strings.ReplaceAll(e.Problem, e.Env, name)
				problems[i] = &blamed
			}
		}
		if len(problems) > 0 {
			return problems
		}
		return nil
	}
	if err != nil {
		return err
	}
	r.ci = cfg.CI
	for _, w := range cfg.Warnings {
		fmt.Fprintf(r.err, "distkit test: %s\n", w)
	}
	return nil
}

func (r *testRun) run(ctx context.Context) error {
	if err := r.generate(ctx); err != nil {
		if ctx.Err() != nil {
			return failed(exitFailed)
		}
		return err
	}
	r.tellFindings()
	return r.test(ctx)
}

// generate finds out what the bootstraps should be, and lays them over what is
// there where that is something else.
func (r *testRun) generate(ctx context.Context) error {
	env, err := r.loadingEnv(ctx)
	if err != nil {
		return err
	}
	stop := buildprogress.ShowLoading(ctx, "distkit test", r.err)
	defer stop()
	unmatched := 0
	r.packages, err = generator.Generate(ctx, generator.Options{
		Env:      env,
		Tags:     r.line.value("tags"),
		Patterns: r.line.Packages,
		Unmatched: func(pattern string) {
			if r.only { // otherwise go test gets the pattern, and says so
				unmatched++
				fmt.Fprintf(r.err, "distkit test: warning: %q matched no packages\n", pattern)
			}
		},
	})
	if unmatched == max(len(r.line.Packages), 1) {
		return errors.New("no packages to test")
	}
	var mistakes generator.Errors
	if errors.As(err, &mistakes) && !slices.ContainsFunc(mistakes, func(e *generator.Error) bool { return !e.Build }) {
		r.unbuilt, err = err, nil // go test says so, and tests the others
	}
	if err != nil {
		return err
	}
	for _, p := range r.packages {
		for _, w := range p.Warnings {
			fmt.Fprintf(r.err, "distkit test: %v\n", w)
		}
	}
	contents := generator.Overlay(r.packages)
	if len(contents) == 0 {
		return nil
	}
	theirs := r.line.value("overlay")
	if theirs == "" {
		flags, err := goFlags(ctx)
		if err != nil {
			return err
		}
		if strings.Contains(flags, "-overlay=") {
			theirs = "in GOFLAGS"
		}
	}
	if theirs != "" {
		stale := slices.Sorted(maps.Keys(contents))[0]
		return fmt.Errorf("%s is missing or stale, and distkit cannot generate it for this run because of -overlay %s: run distgen, or go generate, first", shown(stale), theirs)
	}
	overlay, err := writeOverlay(r.tmp, contents)
	if err != nil {
		return err
	}
	r.line.set("overlay", overlay)
	if r.verbose {
		for _, path := range slices.Sorted(maps.Keys(contents)) {
			verb := "generated"
			if contents[path] == nil {
				verb = "left out"
			}
			fmt.Fprintf(r.err, "dist: %s for this run: %s\n", verb, shown(path))
		}
	}
	return nil
}

// loadingEnv is the environment in which the go command loads what it is going
// to test; nil if that is our own.
func (r *testRun) loadingEnv(ctx context.Context) ([]string, error) {
	flags := r.line.loading()
	if len(flags) == 0 {
		return nil, nil
	}
	value, err := goFlags(ctx)
	if err != nil {
		return nil, err
	}
	return append(os.Environ(), "GOFLAGS="+strings.TrimSpace(value+" "+goflags.Join(flags))), nil
}

// goSettings are some of the go command's, which may come from the environment or from go env -w.
type goSettings struct{ GOFLAGS, GOENV, GOTMPDIR, GOMODCACHE string }

func goEnv(ctx context.Context) (env goSettings, _ error) {
	out, err := exec.CommandContext(ctx, "go", "env", "-json", "GOFLAGS", "GOENV", "GOTMPDIR", "GOMODCACHE").Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && len(exit.Stderr) > 0 {
		return env, errors.New(strings.TrimSpace(string(exit.Stderr)))
	}
	if err == nil {
		err = json.Unmarshal(out, &env)
	}
	if err != nil {
		return env, fmt.Errorf("ask the go command for its flags: %w", err)
	}
	return env, nil
}

func goFlags(ctx context.Context) (string, error) {
	env, err := goEnv(ctx)
	return strings.TrimSpace(env.GOFLAGS), err
}

// shown is a file's name as people would type it.
func shown(path string) string {
	if wd, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(wd, path); err == nil && filepath.IsLocal(rel) {
			return rel
		}
	}
	return path
}

// findings are what distvet has to say about the tests, and is no reason not to run
// them. Like go vet, it is silent with -vet=off.
func (r *testRun) findings() (all generator.Errors) {
	if r.line.value("vet") == "off" {
		return nil
	}
	for _, p := range r.packages {
		all = append(all, p.Findings...)
	}
	return all
}

// tellFindings prints them for people; the summary has them for programs.
func (r *testRun) tellFindings() {
	all := r.findings()
	if len(all) == 0 || r.asJSON() {
		return
	}
	fmt.Fprintln(r.err, all)
	fmt.Fprintln(r.err, "distkit test: running the tests anyway; //dist:ignore CODE reason, on the line or above it, silences a finding, and "+asCalled("go tool distkit help CODE")+" explains it")
}

// asJSON reports whether a program reads what is printed.
func (r *testRun) asJSON() bool {
	v := r.line.value("json")
	return v != "" && v != "false"
}

// test runs go test: once, unless -only needs several patterns.
func (r *testRun) test(ctx context.Context) error {
	lines := []*testLine{r.line}
	if r.only {
		var err error
		if lines, err = onlyDistributed(r.line, r.packages); err != nil {
			return err
		}
		// One that is left out has no report, as one with a cached result.
		r.packages = slices.DeleteFunc(r.packages, func(p *generator.Package) bool {
			return !slices.ContainsFunc(lines, func(l *testLine) bool { return slices.Contains(l.Packages, p.Path) })
		})
	}
	reports := filepath.Join(r.tmp, "reports")
	if err := os.Mkdir(reports, 0o700); err != nil {
		return fmt.Errorf("make a directory for the reports: %w", err)
	}
	covered, err := r.covered()
	if err != nil {
		return err
	}
	follow, err := followTests(reports, r.packages, r.streams)
	if err != nil {
		return err
	}
	var own *runOwner
	if r.runsTests() {
		var err error
		if own, err = ownClusters(r.packages); err != nil {
			fmt.Fprintf(r.err, "distkit test: the packages cannot share clusters of programs, so each package starts its own: %v\n", err)
		}
	}
	env := own.environ(append(os.Environ(), leaselog.EnvReport+"="+reports))
	if covered != "" {
		env = append(env, session.EnvCoverDir+"="+covered)
	}
	status := exitOK
	for _, line := range lines {
		var s int
		if s, err = runGo(r.streams, env, line.goTest(), inOurGroup); err != nil {
			break
		}
		status = max(status, s)
		if ctx.Err() != nil {
			break
		}
	}
	follow.end()
	inspect.Tidy() // a test binary that only leased our clusters has no reaper to do it, if it ran into -timeout
	if endErr := own.end(); endErr != nil {
		fmt.Fprintf(r.err, "distkit test: %v\n", endErr)
		if own.keeper.Crash() != nil {
			status = max(status, exitFailed)
		}
	}
	if err != nil {
		return err
	}
	if status == exitOK && r.unbuilt != nil {
		// Left out by -only, or built by go test in another way than by us: its
		// bootstrap may be an old one.
		fmt.Fprintln(r.err, r.unbuilt)
		status = exitFailed
	}
	if status != exitOK && !r.asJSON() {
		r.tellMistyped()
	}
	if !r.runsTests() {
		return failed(status)
	}
	if err := r.coverPrograms(covered); err != nil {
		fmt.Fprintf(r.err, "distkit test: coverage of programs is not counted: %v\n", err)
	}
	sum, err := summarize(reports, r.packages, status == exitOK)
	if err != nil {
		fmt.Fprintf(r.err, "distkit test: %v\n", err)
	} else {
		sum.Unbuilt = r.unbuilt != nil
		sum.noteFindings(r.findings())
		sum.tell(r.err, r.asJSON(), r.ci)
	}
	return failed(status)
}

// tellMistyped offers a flag of ours, or of go test, for one that neither knows. Such a
// flag is the test binaries', and they may have it.
func (r *testRun) tellMistyped() {
	names := slices.Concat(flagNames(r.own), slices.Sorted(goflags.Names()))
	for _, word := range r.line.Rest {
		name, _, _, isFlag := goflags.SplitFlag(word)
		if !isFlag || name == "args" || word == "--" {
			return // what follows is not for us to read
		}
		if hint := didYouMean("-", name, names); hint != "" {
			fmt.Fprintf(r.err, "distkit test: -%s is not a flag of distkit or go test, so it was passed to the test binaries%s\n", name, hint)
		}
	}
}

// runsTests reports whether go test runs tests, to their end.
func (r *testRun) runsTests() bool {
	return !slices.ContainsFunc(r.line.Known, func(f goflags.Flag) bool {
		return (f.Name == "c" || f.Name == "n") && f.Value != "false" || f.Name == "list"
	})
}
