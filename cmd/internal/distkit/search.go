package distkit

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/text/plural"
)

const searchHelp = `usage: go tool distkit search [-for duration] [-failures n] [-o dir] [packages]

Finds the tests that call explore.Run, shares the time equally among their
searches, and runs them one after the other on this machine. Then it sums them up
as distkit merge does. Building, replaying and shrinking take extra time. Build
flags, such as -tags, go into GOFLAGS.

Ctrl-C stops it, and keeps what it has found.

  -for duration   for all searches together (default 10m)
  -failures n     a search stops after so many different failures (default 10)
  -o dir          keep the results and pages here, instead of among the artifacts

Examples:

  go tool distkit search -for=1h ./...
  go tool distkit search -for=30m -o /tmp/shard ./...

Exit status: as for distkit merge.
`

func setupSearch(flags *flag.FlagSet) action {
	budget := flags.Duration("for", 10*time.Minute, "")
	failures := flags.Int("failures", 10, "")
	out := flags.String("o", "", "")
	return func(ctx context.Context, args []string, s streams) error {
		if *budget <= 0 || *failures < 1 || *failures > shard.MaxFailures {
			return fmt.Errorf("-for must be positive, and -failures from 1 to %d (go tool distkit help search)", shard.MaxFailures)
		}
		packages, total, err := listSearches(ctx, args)
		if err != nil {
			return err
		}
		dir, err := outputDir(*out, "search")
		if err != nil {
			return err
		}
		share := max(*budget/time.Duration(total), time.Millisecond).Round(time.Millisecond)
		fmt.Fprintf(s.err, "distkit search: %s in %s, %v each\n", plural.Either(total, "search", "searches"), plural.Of(len(packages), "package"), share)
		env := append(os.Environ(), "DIST_EXPLORE="+share.String(), "DIST_EXPLORE_FAILURES="+strconv.Itoa(*failures))
		// If this process is killed, a later merge still knows what is missing.
		results := make([]string, len(packages))
		for i, p := range packages {
			if results[i], err = os.MkdirTemp(dir, filepath.Base(p.dir)+"-"); err != nil {
				return err
			}
			if err := setProblem(results[i], p.dir+" has not been searched"); err != nil {
				return err
			}
		}
		for i := 0; i < len(packages) && ctx.Err() == nil; i++ {
			if err := packages[i].search(ctx, results[i], env, s); err != nil {
				return err
			}
		}
		return mergeShards(results, dir, s)
	}
}

// setProblem replaces the shard.ProblemName of a directory.
func setProblem(dir, text string) error {
	return os.WriteFile(filepath.Join(dir, shard.ProblemName), []byte(text), 0o600)
}

// A searchedPackage is one with tests that call explore.Run.
type searchedPackage struct {
	dir   string
	tests []string
}

// arguments are those of the go command. Without a package argument, it shows the output as that comes. Searches
// that ran in parallel would only starve each other.
func (p searchedPackage) arguments(timeout string) []string {
	return []string{"test", "-C", p.dir, "-count=1", "-parallel=1", "-timeout=" + timeout, "-run=^(" + strings.Join(p.tests, "|") + ")$"}
}

// listSearches returns the packages that have searches, and how many those are. It builds each, so that a mistake
// shows at once.
func listSearches(ctx context.Context, patterns []string) (packages []searchedPackage, total int, err error) {
	tests, err := findSearchTests(ctx, patterns)
	if err != nil {
		return nil, 0, err
	}
	for _, dir := range slices.Sorted(maps.Keys(tests)) {
		p := searchedPackage{dir, tests[dir]}
		cmd := exec.CommandContext(ctx, "go", p.arguments("10m")...)
		cmd.Env = append(os.Environ(), shard.EnvList+"=1")
		output, err := cmd.CombinedOutput()
		if err != nil {
			return nil, 0, fmt.Errorf("list the searches of %s: %w\n%s", dir, err, bytes.TrimSpace(output))
		}
		if n := shard.CountListed(string(output)); n > 0 {
			packages, total = append(packages, p), total+n
		}
	}
	if total == 0 {
		return nil, 0, errors.New("no test of these packages gets to explore.Run: name others, such as ./..., or see with go test -v why they are skipped")
	}
	return packages, total, nil
}

// search runs the package's searches, with their artifacts in dir.
func (p searchedPackage) search(ctx context.Context, dir string, env []string, s streams) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := setProblem(dir, ""); err != nil {
		return err
	}
	status, err := runGo(s, append(env, "DIST_ARTIFACTS_DIR="+dir), p.arguments("0"))
	if err != nil || status == exitOK || ctx.Err() != nil {
		return err
	}
	results, _, _ := shard.Load(dir) // merging reports its problems
	if slices.ContainsFunc(results, func(r *shard.Result) bool { return len(r.Failures) > 0 }) {
		return nil
	}
	return setProblem(dir, "go test has failed in "+p.dir+", though no trial has: see its output")
}
