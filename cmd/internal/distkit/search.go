package distkit

import (
	"bytes"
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
flags, such as -tags, go into GOFLAGS.

With -pods it builds the tests and their programs here, and each of n Kubernetes
pods runs all searches for the whole time. A pod that is lost is replaced.

Ctrl-C stops it, and keeps what it has found.

  -for duration   for all searches together (default 10m)
  -failures n     a search stops after so many different failures (default 10)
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
	packages, total, err := c.list(ctx, patterns)
	if err != nil {
		return err
	}
	if total*c.pods > shard.MaxShards/2 { // the other half is for replacement pods
		return fmt.Errorf("%d searches in %d pods are more than %d shards: name fewer packages, or lower -pods", total, c.pods, shard.MaxShards/2)
	}
	if c.out, err = outputDir(c.out, "search"); err != nil {
		return err
	}
	share := max(c.budget/time.Duration(total), time.Millisecond).Round(time.Millisecond)
	fmt.Fprintf(s.err, "distkit search: %s in %s, %v each\n", plural.Either(total, "search", "searches"), plural.Of(len(packages), "package"), share)
	if c.fleet != nil {
		return c.searchInPods(ctx, packages, share, s)
	}
	return c.searchHere(ctx, packages, share, s)
}

// resultDir creates a directory for a package's results. The directory is marked with a problem until its search
// begins, so that a later merge knows what is missing if this process is killed.
func (c *searchCommand) resultDir(p searchedPackage, what string) (string, error) {
	dir, err := os.MkdirTemp(c.out, filepath.Base(p.dir)+"-")
	if err != nil {
		return "", err
	}
	return dir, shard.SetProblem(dir, what+" has not been searched")
}

// searchHere runs go test for one package after the other, and merges the results.
func (c *searchCommand) searchHere(ctx context.Context, packages []searchedPackage, share time.Duration, s streams) (err error) {
	results := make([]string, len(packages))
	for i, p := range packages {
		if results[i], err = c.resultDir(p, p.dir); err != nil {
			return err
		}
	}
	for i := 0; i < len(packages) && ctx.Err() == nil; i++ {
		if err := c.goTest(ctx, packages[i], results[i], share, s); err != nil {
			return err
		}
	}
	return mergeShards(results, c.out, s)
}

// searchInPods is searchHere for -pods.
func (c *searchCommand) searchInPods(ctx context.Context, packages []searchedPackage, share time.Duration, s streams) error {
	var dirs []string
	job := podsearch.Job{Pods: c.pods, Share: share, Failures: c.failures, Env: os.Environ(), Log: log.New(s.err, "distkit search: ", 0)}
	for _, p := range packages {
		if err := p.bundle.Complete(ctx, c.copies); err != nil {
			return err
		}
		for _, test := range p.searches {
			dir, err := c.resultDir(p, test+" of "+p.dir)
			if err != nil {
				return err
			}
			dirs = append(dirs, dir)
			job.Searches = append(job.Searches, podsearch.Search{Bundle: p.bundle, Test: test, Results: dir})
		}
	}
	job.Log.Printf("starting %s; results and output arrive in %s", plural.Of(c.pods, "pod"), c.out)
	results, gaveUp := c.fleet.Run(ctx, job)
	if gaveUp != nil && results == nil {
		return gaveUp
	}
	_, problems, err := shard.Load(dirs...)
	if err = cmp.Or(err, gaveUp); err != nil && problems == nil { // on a full disk, the problem could not be written to a file
		problems = []string{err.Error()}
	}
	return mergeResults(results, problems, c.out, s)
}

// A searchedPackage is a package with tests that call explore.Run.
type searchedPackage struct {
	dir      string
	tests    []string          // the tests that may reach explore.Run
	searches []string          // the tests and subtests that do reach it
	bundle   *podsearch.Bundle // nil without -pods
}

// arguments returns the arguments for the go command. Without a package argument, go test streams its output.
// Searches do not run in parallel, because they would only starve each other.
func (p searchedPackage) arguments(timeout string) []string {
	return []string{"test", "-C", p.dir, "-count=1", "-parallel=1", "-timeout=" + timeout, "-run=^(" + strings.Join(p.tests, "|") + ")$"}
}

// list returns the packages that have searches, and the total number of searches. It builds each package, so that a
// mistake shows up early.
func (c *searchCommand) list(ctx context.Context, patterns []string) (packages []searchedPackage, total int, err error) {
	tests, err := findSearchTests(ctx, patterns)
	if err != nil {
		return nil, 0, err
	}
	for _, dir := range slices.Sorted(maps.Keys(tests)) {
		p := searchedPackage{dir: dir, tests: tests[dir]}
		cmd := exec.CommandContext(ctx, "go", p.arguments("1h")...)
		cmd.Env = append(os.Environ(), shard.EnvList+"=1")
		if c.fleet != nil {
			if p.bundle, err = c.fleet.NewBundle(dir); err != nil {
				return nil, 0, err
			}
			p.bundle.FillBy(cmd)
		}
		output, err := cmd.CombinedOutput()
		if err != nil {
			return nil, 0, fmt.Errorf("list the searches of %s: %w\n%s", dir, err, bytes.TrimSpace(output))
		}
		if p.searches = shard.Listed(string(output)); p.searches != nil {
			packages, total = append(packages, p), total+len(p.searches)
		}
	}
	if total == 0 {
		return nil, 0, errors.New("no test of these packages gets to explore.Run: name others, such as ./..., or see with go test -v why they are skipped")
	}
	return packages, total, nil
}

// goTest runs a package's searches, with their artifacts in dir.
func (c *searchCommand) goTest(ctx context.Context, p searchedPackage, dir string, share time.Duration, s streams) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := shard.SetProblem(dir, ""); err != nil {
		return err
	}
	status, err := runGo(s, append(os.Environ(), shard.Environment(share, c.failures, dir)...), p.arguments("0"))
	if err != nil || status == exitOK || ctx.Err() != nil {
		return err
	}
	results, _, _ := shard.Load(dir) // the merge reports any problems with the results
	if slices.ContainsFunc(results, (*shard.Result).FailsTest) {
		return nil
	}
	return shard.SetProblem(dir, "go test has failed in "+p.dir+", though no trial has: see its output")
}
