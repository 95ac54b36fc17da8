package distkit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal"
	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/proctree"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
	"github.com/distkit/dist/internal/text/transcript"
)

const simulateHelp = `usage: go tool distkit simulate [flags] [packages] [-- go test flags]

Runs go test, and also runs the same tests in a deterministic simulation, to find their
flakes, leaks and deadlocks. Sleeps take no time there, each seed gives the goroutines
another schedule, and a failure prints a command that replays it exactly. The module need
not mention dist, and dist changes none of its files. In such a module, go tool cannot
find this command. Run "go install ./cmd/distkit" in dist's checkout, and use that copy.

Each test is simulated alone, with five to 30 seeds, and then with the other tests of its
package. One that -run names gets a short search. The command fails whenever go test
does, and for each flake. Passes are cached. Where nothing can be simulated, as on macOS,
it runs only go test.

  -for DURATION   for that long in all, try new seeds and rare variations, and repeat
                  on real Go, with delays, what cannot be simulated; explaining a
                  failure takes extra time
  -real=false     leave go test and vet out, except for the tests that fail every trial
  -seed N         run only this seed, and nothing on real Go
  -from GO/ARCH   with -seed: where it has failed; if it passes, the replay has diverged
  -shrunk TEXT    with -seed: run only the yields that a replay command lists
  -omit TEST      with -seed: leave out exactly this test or subtest; may be repeated
  -delay TEXT     run a test on real Go, with the delays that a replay command lists
  -race           also find data races, with Go's detector
  -strict         also split small writes within one host, which Linux does not do
  -known FILE     do not fail for the failures that FILE lists
  -accept         add this run's failures to that file
  -with LIST      add rare variations, such as long-stall, to -seed or to every other seed
  -without LIST   switch variations off, such as pause,short-read
  -date DATE      when the simulated clock starts; by default, on the first of next month
  -leaks          fail a test that leaves a goroutine stuck for good
  -debug[=ADDR]   run one test under Delve, to which an editor can attach
  -C dir          change to dir first

Build flags, -run, -skip, -short, -shuffle, -cpu, -vet, -v, -json, -cover and the flags of the
test binaries work as with go test. -count=N gives each test 5N seeds, and uses no
cached result. -p is the number of trials at once, and -timeout limits the real time of
each trial, and of each package on real Go. Benchmarks, fuzzing and profiles need go test.
All of this holds for tests with nodes too. A variable such as DIST_SEED or DIST_WITH acts
like its flag, but never leaves go test out; "go tool distkit help env" lists them.

Examples:

  go tool distkit simulate ./...
  go tool distkit simulate -for=1m ./...
  go tool distkit simulate -seed=72 -run '^TestElection$' ./raft

Exit status: 0 if no test has failed, 1 if one has, 2 if a package does not build, some
test has no verdict, or the machine is in trouble.
`

// A simulateRun is one run of distkit simulate.
type simulateRun struct {
	suite.Options
	streams
	line    *testLine
	printer suite.Printer

	given     []string // the flags of package setting that the user has given
	goTempDir string   // what go env prints for GOTMPDIR

	// These are of the packages so far.
	summary     suite.Summary
	coverage    suite.Profile
	held        []*suite.Package // that have yet to be printed
	lastPackage string           // that has been
	unwritten   error
}

func setupSimulate(own *flag.FlagSet) action {
	r := new(simulateRun)
	r.Date, r.OtherDates = simulatedDates(time.Now())
	for _, s := range setting.All {
		if s.Flag != "" {
			own.Func(s.Flag, "", func(text string) error {
				r.given = append(r.given, s.Flag)
				return s.Set(&r.Values, text)
			})
		}
	}
	own.Func("date", "", func(text string) error {
		date, ok := epoch.Parse(text)
		if !ok {
			return errors.New("it must be " + epoch.Allowed())
		}
		r.Date, r.OtherDates, r.HasDate = date, nil, true
		return nil
	})
	own.Func("delay", "", func(text string) (err error) {
		r.DelayedTest, text, _ = strings.Cut(text, ",")
		r.Delays, err = delay.ParsePlan(text)
		return err
	})
	own.BoolVar(&r.Real, "real", true, "")
	own.BoolVar(&r.Accept, "accept", false, "")
	own.BoolVar(&r.Strict, "strict", false, "")
	own.BoolVar(&r.Leaks, "leaks", false, "")
	own.BoolFunc("debug", "", r.setDebug)
	dir := own.String("C", "", "")
	return func(ctx context.Context, args []string, s streams) (err error) {
		r.streams = s
		r.Distkit = ownCommand()
		r.Command.Simulate = r.Distkit + " simulate"
		if r.line, err = parseTestLine(args, own); err != nil {
			return err
		}
		if *dir != "" {
			r.Command.Flags = append(r.Command.Flags, "-C="+*dir)
		}
		if err := chdir(*dir); err != nil {
			return err
		}
		if err := r.readFlags(ctx); err != nil {
			return err
		}
		if err := r.readKnown(); err != nil {
			return err
		}
		return r.start(ctx)
	}
}

// ownCommand returns the words with which the user can start this executable again.
func ownCommand() string {
	if name := installedAs(); name != "" {
		return name
	}
	if self, _ := os.Executable(); isBuiltOnDemand(self) {
		return rerun.Distkit()
	}
	return shellword.QuoteIfNeeded(os.Args[0])
}

// isBuiltOnDemand reports whether an executable is one that go run or go tool has built. It is then in a
// temporary directory, or in an entry of the build cache, which GOCACHE may have moved.
func isBuiltOnDemand(executable string) bool {
	hash, isEntry := strings.CutSuffix(filepath.Base(filepath.Dir(executable)), "-d")
	return isEntry && len(hash) == 2*sha256.Size || strings.Contains(executable, "go-build")
}

func (r *simulateRun) start(ctx context.Context) (err error) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // as for distkit test
	endWithGoRun()
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find this executable: %w", err)
	}
	if r.Dir, err = os.Getwd(); err != nil {
		return fmt.Errorf("find the working directory: %w", err)
	}
	tmp, lock, err := makeSteadyTestDir(r.goTempDir)
	if err != nil {
		return fmt.Errorf("make a directory for this run: %w", err)
	}
	defer proctree.RemoveIfKilled(tmp)()
	defer lock.Remove()
	defer nodefiles.RemoveAll(tmp)
	defer gobuild.Unpin()
	r.Env, r.TempDir, r.Executable, r.Spool = os.Environ(), tmp, self, &transcript.Spool{Dir: tmp}
	defer r.Spool.Close()
	r.Simulator, r.Machine = internal.Simulator, internal.Machine
	r.CacheDir, r.Version = resultCache(self)
	r.Progress = func(line string) { fmt.Fprintf(r.notes(), "distkit simulate: %s\n", inert.Text(line)) }
	if r.RealFlags != nil && !r.Real {
		r.Progress(strings.Join(r.RealFlags, " ") + " applies only to real Go, so the trials ignore it")
	}

	r.summary.IsReplay = r.Seed != 0 && !r.Real
	err = suite.Run(ctx, r.Options, r.take)
	r.printHeld()
	return r.conclude(ctx, err)
}

// take takes the result of a package.
func (r *simulateRun) take(p *suite.Package) {
	r.summary.Add(p)
	r.coverage.Add(p.Coverage)
	// Under -coverpkg, go test gives each package's coverage as a share of the statements of all.
	if r.held = append(r.held, p); r.printer.CoverPkg == "" {
		r.printHeld()
	}
}

func (r *simulateRun) printHeld() {
	for _, p := range r.held {
		if r.printer.CoverPkg != "" && p.HasTests {
			p.Coverage.Widen(r.coverage)
		}
		r.unwritten, r.lastPackage = cmp.Or(r.unwritten, r.printer.Print(p)), p.Path
		p.Tests, p.Coverage = nil, suite.Profile{} // a large suite would fill the memory
	}
	r.held = nil
}

// conclude ends the command, given the error of its run.
func (r *simulateRun) conclude(ctx context.Context, err error) error {
	summary := &r.summary
	if err == nil && r.Delays != nil && summary.IsPass() && summary.Repetitions == 0 {
		return fmt.Errorf("-delay is for %s, which has not run: select that test and its package", r.DelayedTest)
	}
	if acceptErr := r.accept(summary.Accepted); err != nil && ctx.Err() != nil {
		return cmp.Or(acceptErr, errors.New("interrupted during the build, so no test has a verdict"))
	} else if err = errors.Join(err, acceptErr); err != nil {
		return err
	}
	summary.IsInterrupted = ctx.Err() != nil
	// A reader such as head may have had enough.
	if err := cmp.Or(r.unwritten, r.tell(summary)); err != nil && !errors.Is(err, syscall.EPIPE) {
		return infra.Mark(fmt.Errorf("write the output: %w", err))
	}
	if err := r.writeProfile(r.coverage); err != nil {
		return err
	}
	switch {
	case summary.IsPass():
		return nil
	case summary.Failed > 0 && summary.NotBuilt == nil:
		return failed(exitFailed)
	}
	return failed(exitTrouble)
}

// accept adds entries to the file of known failures. If that fails, it prints them, since their search may have taken hours.
func (r *simulateRun) accept(entries []known.Entry) error {
	if entries == nil {
		return nil
	}
	if err := known.Add(r.KnownFile, entries); err != nil {
		fmt.Fprintf(r.err, "%s\n", inert.Text(string(known.Format(entries))))
		return fmt.Errorf("%w: add the entries above to the file yourself", err)
	}
	r.Progress(fmt.Sprintf("added %s to %s", plural.Of(len(entries), "failure"), r.KnownFile))
	return nil
}

// resultCache returns the directory of cached results, and what tells an executable from all others; "" if either is not known.
func resultCache(executable string) (dir, version string) {
	cache, err := os.UserCacheDir()
	f, openErr := elf.Open(executable)
	if openErr != nil {
		return "", ""
	}
	defer f.Close()
	note := f.Section(".note.go.buildid") // a hash of the executable, which would take longer to compute than a cached run
	if err != nil || note == nil {
		return "", ""
	}
	id, err := note.Data()
	if err != nil || len(id) < sha256.Size { // -ldflags=-buildid= leaves it empty
		return "", ""
	}
	return filepath.Join(cache, "dist", "results"), fmt.Sprintf("%x", id)
}

func (r *simulateRun) writeProfile(coverage suite.Profile) error {
	name := r.line.value("coverprofile")
	if name == "" {
		return nil
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(r.line.value("outputdir"), name)
	}
	if err := os.WriteFile(name, coverage.Format(), 0o666); err != nil {
		return fmt.Errorf("-coverprofile: %w", err)
	}
	return nil
}
