package distkit

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/cmd/internal/podsearch"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/text/plural"
)

const searchHelp = `usage: go tool distkit search [-for duration] [-failures n] [-o dir] [-pods n] [-copy path] [packages]

Finds the tests that call explore.Run, shares the time equally among their
searches, and runs them one after the other on this machine. Then it sums them up
as distkit merge does. Building, replaying and shrinking take extra time. Build
flags, such as -tags, go into GOFLAGS. A search that is skipped, or needs another
build tag, is reported as not covered.

With -pods it builds the tests and their programs here, and each of n Kubernetes
pods runs all searches for the whole time. A pod that is lost is replaced.

Ctrl-C or SIGINT stops it, and keeps what it has found.

  -for duration   for all searches together (default 10m)
  -failures n     a search stops after n distinct failures (default 10)
  -o dir          keep the results and pages here, instead of among the artifacts
  -pods n         search in n pods, as [kubernetes] in distributed.toml describes them
  -copy path      a file or directory outside testdata that the tests read in the pods;
                  may be repeated

Examples:

  go tool distkit search -for=1h ./...
  go tool distkit search -for=30m -o /tmp/shard ./...
  go tool distkit search -for=1h -pods=50 ./...

Exit status: as for distkit merge.
`

// A searchCommand has the flags of distkit search.
type searchCommand struct {
	budget   time.Duration
	failures int
	out      string
	pods     int
	copies   []string // absolute

	fleet *podsearch.Fleet // nil without -pods
}

func setupSearch(flags *flag.FlagSet) action {
	c := new(searchCommand)
	flags.DurationVar(&c.budget, "for", 10*time.Minute, "")
	flags.IntVar(&c.failures, "failures", 10, "")
	flags.StringVar(&c.out, "o", "", "")
	flags.IntVar(&c.pods, "pods", 0, "")
	flags.Func("copy", "", func(path string) error {
		if _, err := os.Stat(path); err != nil {
			return err
		}
		path, err := filepath.Abs(path)
		c.copies = append(c.copies, path)
		return err
	})
	return c.run
}

func (c *searchCommand) run(ctx context.Context, patterns []string, s streams) (err error) {
	switch {
	case c.budget <= 0 || c.failures < 1 || c.failures > shard.MaxFailures || c.pods < 0 || c.pods > podsearch.MaxPods:
		return fmt.Errorf("-for must be positive, -failures from 1 to %d, and -pods from 0 to %d (go tool distkit help search)", shard.MaxFailures, podsearch.MaxPods)
	case c.pods > 1 && os.Getenv("DIST_SEED") != "":
		return errors.New("with DIST_SEED all pods would run the same trials: unset it")
	case c.pods > 0:
		if c.fleet, err = podsearch.Open(); err != nil {
			return err
		}
		defer c.fleet.Close()
	}
	endWithGoRun()
	packages, total, err := c.list(ctx, patterns, s)
	if err != nil {
		return err
	}
	if total*c.pods > shard.MaxShards/2 { // the other half is for replacement pods
		return fmt.Errorf("%d searches in %d pods are more than %d shards: name fewer packages, or lower -pods", total, c.pods, shard.MaxShards/2)
	}
	if c.out, err = outputDir(c.out, "search"); err != nil {
		return err
	}
	var dirs []string
	for _, p := range packages {
		if p.results, err = os.MkdirTemp(c.out, filepath.Base(p.dir)+"-"); err != nil {
			return err
		}
		if err := p.roster.Write(p.results); err != nil {
			return err
		}
		dirs = append(dirs, p.results)
	}
	packages = slices.DeleteFunc(packages, func(p *searchedPackage) bool { return p.searches == nil })
	share := max(c.budget/time.Duration(total), time.Millisecond).Round(time.Millisecond)
	fmt.Fprintf(s.err, "distkit search: %s in %s, %v each\n", plural.Either(total, "search", "searches"), plural.Of(len(packages), "package"), share)
	if c.fleet != nil {
		return c.searchInPods(ctx, packages, dirs, share, s)
	}
	for i := 0; i < len(packages) && ctx.Err() == nil; i++ {
		if err := c.goTest(ctx, packages[i], share, s); err != nil {
			return err
		}
	}
	return mergeShards(ctx, dirs, c.out, s)
}

// searchInPods runs the searches in pods, and merges their results with the rosters in dirs.
func (c *searchCommand) searchInPods(ctx context.Context, packages []*searchedPackage, dirs []string, share time.Duration, s streams) error {
	job := podsearch.Job{Pods: c.pods, Share: share, Failures: c.failures, Env: os.Environ(), Log: log.New(s.err, "distkit search: ", 0)}
	for _, p := range packages {
		if err := p.bundle.Complete(ctx, c.copies); err != nil {
			return err
		}
		for _, call := range p.searches {
			job.Searches = append(job.Searches, podsearch.Search{Bundle: p.bundle, Call: call, Results: p.results})
		}
	}
	job.Log.Printf("starting %s; results and output arrive in %s", plural.Of(c.pods, "pod"), c.out)
	results, gaveUp := c.fleet.Run(ctx, job)
	if gaveUp != nil && results == nil {
		return gaveUp
	}
	in, err := shard.Load(dirs...)
	if err = cmp.Or(err, gaveUp); err != nil && in.Problems == nil { // on a full disk, the problem could not be written to a file
		in.Problems = []string{err.Error()}
	}
	in.Results = results
	return mergeResults(ctx, in, c.out, s)
}

// arguments returns the arguments for the go command. Without a package argument, go test streams its output.
func (p *searchedPackage) arguments(flags ...string) []string {
	tests := strings.Join(slices.Sorted(maps.Keys(p.tests)), "|")
	return append([]string{"test", "-C", p.dir, "-count=1", "-run=^(" + tests + ")$"}, flags...)
}

// list returns the packages that have searches, and the number of searches that can run. It builds each package, so that a
// mistake shows up early.
func (c *searchCommand) list(ctx context.Context, patterns []string, s streams) (packages []*searchedPackage, total int, err error) {
	// Unlike package packages, the go command warns of each pattern that matches nothing.
	match := exec.CommandContext(ctx, "go", append([]string{"list", "-e", "-find", "--"}, patterns...)...)
	match.Stderr = s.err
	if err := match.Run(); err != nil {
		return nil, 0, fmt.Errorf("find the packages with go list: %w", err)
	}
	if packages, err = findSearches(ctx, patterns); err != nil {
		return nil, 0, err
	}
	for _, p := range packages {
		if err := c.listPackage(ctx, p); err != nil {
			return nil, 0, fmt.Errorf("list the searches of %s: %w", p.dir, err)
		}
		total += len(p.searches)
	}
	if total == 0 {
		return nil, 0, errors.New("no test of these packages calls explore.Run: name others, such as ./..." + gapLines(packages))
	}
	return packages, total, nil
}

// listPackage runs the tests of a package up to their calls of explore.Run, and plans its searches.
func (c *searchCommand) listPackage(ctx context.Context, p *searchedPackage) (err error) {
	if len(p.tests) == 0 {
		return p.plan(dryRun{})
	}
	cmd := exec.CommandContext(ctx, "go", p.arguments("-timeout=1h", "-json")...)
	cmd.Env = append(os.Environ(), shard.EnvList+"=1")
	if c.fleet != nil {
		if p.bundle, err = c.fleet.NewBundle(p.dir); err != nil {
			return err
		}
		p.bundle.FillBy(cmd)
	}
	report := ""
	if p.specFiles != nil {
		dir, err := os.MkdirTemp("", "dist-specs-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		report = filepath.Join(dir, "report.json")
		cmd.Args = append(cmd.Args, "-ginkgo.json-report="+report)
	}
	events, err := cmd.CombinedOutput()
	run := parseDryRun(events)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, strings.TrimSpace(run.output))
	}
	if specs, err := os.ReadFile(report); err == nil { // the test of the suite may have been skipped
		run.addSpecs(specs, p.specFiles)
	}
	return p.plan(run)
}

// goTest runs a package's searches.
func (c *searchCommand) goTest(ctx context.Context, p *searchedPackage, share time.Duration, s streams) error {
	dir, err := filepath.Abs(p.results)
	if err != nil {
		return err
	}
	args := p.arguments("-timeout=0")
	for _, call := range p.searches {
		args = append(args, call.Flags...)
	}
	if p.specFiles == nil { // Ginkgo refuses the flag
		args = append(args, "-parallel=1") // searches would only starve each other
	}
	status, err := runGo(s, append(os.Environ(), shard.Environment(share, c.failures, dir)...), args, inOwnGroup)
	if err = errors.Join(err, shard.MaskCrashes(dir)); err != nil || status == exitOK || ctx.Err() != nil {
		return err
	}
	in, _ := shard.Load(dir) // the merge reports any problems with the results
	if slices.ContainsFunc(in.Results, (*shard.Result).FailsTest) {
		return nil
	}
	return shard.SetProblem(dir, "go test has failed in "+p.dir+", though no trial has: see its output")
}
