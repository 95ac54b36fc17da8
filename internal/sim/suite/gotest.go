package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/proctree"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs go test, with the user's flags and environment. Each error is an infrastructure error, or context.Canceled.

// A goTestCommand has what one run of go test adds to those.
type goTestCommand struct {
	packages   []string
	run        []string // the top-level tests; nil for all that are selected
	skip       []string // parts
	flags, env []string
}

// savesNoPlan keeps a search from saving a plan in the project.
const savesNoPlan = "DIST_EXPLORE_SHRINK=0"

// maxPattern keeps the value of -run below what Linux allows for an argument, in bytes.
const maxPattern = 100_000

// selection returns the values of -run and -skip. The first may select more tests than are wanted.
func (r *run) selection(c goTestCommand) (run, skip string) {
	if run = r.runPattern(c.run); run == "" || len(run) > maxPattern {
		run = r.Selection.Run
	}
	skips := []string{r.Selection.Skip}
	for _, name := range c.skip {
		skips = append(skips, rerun.Pattern(name))
	}
	return run, strings.TrimPrefix(strings.Join(skips, "|"), "|")
}

func (r *run) goTestArgs(c goTestCommand) []string {
	run, skip := r.selection(c)
	args := []string{"test", "-json", "-vet=off", "-run=" + run, "-skip=" + skip, fmt.Sprint("-timeout=", r.Timeout)}
	if r.Count > 0 {
		args = append(args, "-count=1")
	}
	if r.Shuffle != "" {
		args = append(args, "-shuffle="+r.realShuffle)
	}
	if r.stopsRealEarly() {
		args = append(args, "-failfast")
	}
	if len(c.packages) == 0 {
		c.packages = []string{"."} // without a package, go test would not use its cache
	}
	return slices.Concat(args, r.BuildFlags, r.TestFlags, r.RealFlags, c.flags, c.packages, []string{"-args"}, r.Args)
}

// stopsRealEarly reports whether go test gets -failfast. It would also stop at a failure that is accepted.
func (r *run) stopsRealEarly() bool { return r.FailFast && r.Known == nil && !r.Accept }

// goCommand returns a command for proctree.Run.
func (r *run) goCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.WaitDelay = r.Dir, time.Second
	cmd.Env = append(r.envIn(r.Dir), "GOENV="+r.goEnvCopy())
	return cmd
}

func (r *run) goEnvCopy() string { return filepath.Join(r.TempDir, "go.env") }

// writeGoEnv copies the user's settings of the go command, and has that work in TempDir. So one that is killed leaves nothing. The
// variable GOTMPDIR would move t.TempDir too, and with an -exec that restores it, go test would cache nothing.
func (r *run) writeGoEnv() error {
	settings, _ := os.ReadFile(r.GoEnvFile) // the go command ignores an error too
	if err := os.WriteFile(r.goEnvCopy(), fmt.Appendf(settings, "\nGOTMPDIR=%s\n", r.TempDir), 0o600); err != nil {
		return infra.Mark(fmt.Errorf("prepare go test: %w", err))
	}
	return nil
}

// A goTestRun is a go test that has been started. A nil one has no packages.
type goTestRun struct {
	ended chan struct{}
	err   error // that of a package without a result; set before ended is closed

	running transcript.Running

	mu      sync.Mutex
	results map[string]chan *transcript.Package // see resultOf
}

// startGoTest starts a command, which ends with ctx.
func (r *run) startGoTest(ctx context.Context, c goTestCommand) *goTestRun {
	g := &goTestRun{ended: make(chan struct{}), results: make(map[string]chan *transcript.Package)}
	cmd := r.goCommand(r.goTestArgs(c)...)
	cmd.Env = slices.Concat(cmd.Env, []string{savesNoPlan}, c.env)
	go func() {
		defer close(g.ended)
		rest, err := g.read(ctx, cmd, r.Spool)
		if g.err = fmt.Errorf("run go test: %w\n%s", cmp.Or(err, errors.New("it has printed no verdict")), rest); !r.goesOn(ctx) {
			g.err = context.Canceled
		}
	}()
	return g
}

// read runs the command, and returns what it has printed apart from events.
func (g *goTestRun) read(ctx context.Context, cmd *exec.Cmd, spool *transcript.Spool) (rest string, err error) {
	output, writer := io.Pipe()
	cmd.Stdout, cmd.Stderr = writer, writer
	go func() {
		err = proctree.Run(ctx, cmd)
		writer.Close()
	}()
	rest = transcript.ReadJSON(output, spool, &g.running, func(path string, p *transcript.Package) {
		if ctx.Err() == nil { // a test that was ended has not failed
			g.resultOf(path) <- p
		}
	})
	return rest, err
}

// resultOf returns the channel that gets the result of a package.
func (g *goTestRun) resultOf(path string) chan *transcript.Package {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.results[path] == nil {
		g.results[path] = make(chan *transcript.Package, 1)
	}
	return g.results[path]
}

// await returns the result of a package, once.
func (g *goTestRun) await(path string) (ran *transcript.Package, err error) {
	select {
	case ran = <-g.resultOf(path):
	case <-g.ended:
		if len(g.resultOf(path)) == 0 {
			return nil, g.err
		}
		ran = <-g.resultOf(path)
	}
	if ran.IsNotBuilt && infra.Remedy(ran.Output) != "" {
		return nil, infra.Mark(fmt.Errorf("go test %s\n%s", path, ran.Output))
	}
	return ran, nil
}

func (g *goTestRun) wait() {
	if g != nil {
		<-g.ended
	}
}

func (g *goTestRun) isRunning() bool {
	select {
	case <-g.ended:
		return false
	default:
		return true
	}
}

// goTest runs a command for one package, and adds its coverage.
func (r *run) goTest(ctx context.Context, p *Package, c goTestCommand) (*transcript.Package, error) {
	defer r.takeRealSlot()()
	if !r.goesOn(ctx) {
		return nil, context.Canceled
	}
	dir, err := os.MkdirTemp(r.TempDir, "profile-")
	if err != nil {
		return nil, fmt.Errorf("make a directory for the coverage: %w", err)
	}
	profile := filepath.Join(dir, "profile")
	if c.packages = []string{p.Path}; r.Cover {
		c.flags = append(slices.Clip(c.flags), "-coverprofile="+profile)
	}
	g := r.startGoTest(ctx, c)
	g.wait()
	ran, err := g.await(p.Path)
	if err == nil && r.Cover && !ran.IsNotBuilt {
		err = p.realCoverage.read(profile)
	}
	return ran, err
}

// takeRealSlot waits until another package may run on real Go. The first go test has as many at once as -p allows.
func (r *run) takeRealSlot() (release func()) {
	<-r.realEnded()
	r.realSlots <- struct{}{}
	return func() { <-r.realSlots }
}

// realEnded returns a channel that is closed once the first go test runs no tests.
func (r *run) realEnded() <-chan struct{} {
	if r.testsAllAtOnce() && r.first != nil {
		return r.first.ended
	}
	ended := make(chan struct{})
	close(ended)
	return ended
}

// testsAllAtOnce reports whether the first go test runs the tests. Otherwise it only builds and vets them: one profile could not tell
// what each package has covered.
func (r *run) testsAllAtOnce() bool { return r.rules.RunsReal && !r.Cover }

// needsVetting reports whether the first go test has a package, if it runs no tests. If the user has left go test out, it only has to say
// what does not compile. Vetting would compile everything a second time.
func (r *run) needsVetting(p *Package) bool {
	isWanted := r.rules.RunsReal || r.Vet != "" && r.Vet != "off"
	return !p.IsCached && (isWanted || p.built.Err != nil)
}

// skipLinker is a -toolexec that writes an empty file in place of each binary. Linking is most of the cost of a test that does not run.
const skipLinker = `case "$1 $2" in
*"/link -o") : >"$3" ;;
*) exec "$@" ;;
esac
`

// startVetting starts a go test that only builds and vets. It is one for all packages, since the go command caches the vetting of a
// dependency as a pass.
func (r *run) startVetting(ctx context.Context, packages []*Package) (*goTestRun, error) {
	doNothing := "true"
	if runtime.GOOS == "windows" {
		doNothing = "cmd /c rem"
	}
	c := goTestCommand{flags: []string{"-vet=" + r.Vet, "-exec=" + doNothing, "-failfast=false"}}
	for _, p := range packages {
		if r.needsVetting(p) {
			c.packages = append(c.packages, p.Path)
		}
	}
	if c.packages == nil {
		return nil, nil
	}
	if goflags.Value(r.allFlags(), "toolexec") == "" && runtime.GOOS != "windows" {
		script := filepath.Join(r.TempDir, "skip-linker.sh")
		if err := os.WriteFile(script, []byte(skipLinker), 0o600); err != nil {
			return nil, infra.Mark(fmt.Errorf("vet the packages: %w", err))
		}
		c.flags = append(c.flags, "-toolexec="+goflags.Join([]string{"/bin/sh", script}))
	}
	return r.startGoTest(ctx, c), nil
}
