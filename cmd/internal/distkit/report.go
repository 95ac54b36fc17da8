package distkit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/google/renameio/v2/maybe"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/report"
	"github.com/distkit/dist/internal/report/kept"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

const reportHelp = `usage: go tool distkit report [flags] [run directory | package]

Renders a run as an HTML page: a timeline of calls, faults, crashes and log lines,
with a lane for each node. The first failure is at the top, with the events that led
to it. The page is a single, self-contained file.

Without an argument, it renders this module's latest kept run; with a package, that
package's. A run is kept if tests failed, or if [artifacts] in distributed.toml says
so. The page is written to the run's directory, and its path is printed. If the run
is still in progress, or was killed, the page ends at the last recorded event. The
page contains the nodes' logs, so review it before you publish it. Its "?" button
explains the symbols and keyboard shortcuts.

Only tests that use dist keep a run. For other tests, distkit simulate prints all that
it knows, and there is no report.

If several packages failed in one distkit test or go test, each has its own run.
The other runs are listed, and -all renders them all.

  -all      a page for each run of the newest distkit test or go test
  -o file   write the page to this file instead; - is standard output
  -open     show it in a browser, if there is a display
  -json     print what failed, and what led to it, as one JSON object; writes a
            page only with -o. docs/reference/events.md has its fields
  -C dir    change to dir first: it decides which distributed.toml is read

Examples:

  go tool distkit report
  go tool distkit report -open ./raft
  go tool distkit report -all
  go tool distkit report -o failure.html ~/.cache/dist/artifacts/dist-20260102-030405-example.com_raft-1234

Exit status: 0, whatever the tests did; 1 if no such run was kept, 2 for usage
and environment.
`

// onlyWithDist is for those who ask for a report after distkit simulate.
const onlyWithDist = "tests that do not use dist have no report"

// reportName is the page's file in the directory of a run.
const reportName = "report.html"

func setupReport(flags *flag.FlagSet) action {
	out := flags.String("o", "", "")
	show := flags.Bool("open", false, "")
	asJSON := flags.Bool("json", false, "")
	all := flags.Bool("all", false, "")
	dir := flags.String("C", "", "")
	return func(ctx context.Context, args []string, s streams) error {
		if len(args) > 1 {
			return noArguments("report", args[1:])
		}
		if *show && *out == "-" {
			return errors.New("-open needs a file, and -o - is standard output (go tool distkit help report)")
		}
		if *all && (len(args) > 0 || *out != "" || *asJSON) {
			return errors.New("-all writes a page for each run: leave out -o, -json and the argument (go tool distkit help report)")
		}
		if err := chdir(*dir); err != nil {
			return err
		}
		r, others, err := chooseRun(ctx, append(args, "")[0])
		var none nothingKept
		if errors.As(err, &none) {
			fmt.Fprintf(s.err, "distkit report: %s\n", asCalled(err.Error()))
			return failed(exitFailed)
		}
		if err != nil {
			return err
		}
		if !*all {
			return runReport(r, others, *out, *show, *asJSON, s)
		}
		for _, o := range append(others, r) { // the newest last, where a terminal ends
			if err := runReport(o, nil, "", *show, false, s); err != nil {
				return err
			}
		}
		return nil
	}
}

// reported is what dist report -json prints. The documentation of package report
// has its form.
type reported struct {
	Dir    string        `json:"dir"`
	Events string        `json:"events"` // the file
	Page   string        `json:"page,omitempty"`
	Run    *report.Run   `json:"run"`
	Tests  []report.Test `json:"tests"`
	Trial  *replay.Trial `json:"trial,omitempty"`
	Others []otherRun    `json:"others,omitempty"` // kept of the same dist test or go test
}

// An otherRun is that of another package, or of another trial.
type otherRun struct {
	Package string `json:"package"`
	Dir     string `json:"dir"`
}

func readRun(r *kept.Run) (*report.Run, error) {
	f, err := os.Open(r.Events)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	run, err := report.Read(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.Events, err)
	}
	if run.Malformed > 0 && run.Start == "" && len(run.Events) == 0 {
		return nil, fmt.Errorf("%s is not an events file: name a run directory or a package", r.Events)
	}
	return run, nil
}

func runReport(r *kept.Run, others []*kept.Run, out string, show, asJSON bool, s streams) error {
	run, err := readRun(r)
	if err != nil {
		return err
	}
	a, trial := report.Analyze(run), replay.Read(r.Dir)
	page := out
	if page == "" && (!asJSON || show) {
		page = filepath.Join(r.Dir, reportName)
	}
	switch page {
	case "":
	case "-":
		if asJSON {
			return errors.New("-json and -o - both go to standard output (go tool distkit help report)")
		}
		return report.Write(s.out, run, r.Dir)
	default:
		if err := writePage(page, run, r.Dir); err != nil {
			return err
		}
	}
	if asJSON {
		found := reported{Dir: r.Dir, Events: r.Events, Page: page, Run: run, Tests: a.Tests, Trial: trial}
		for _, o := range others {
			found.Others = append(found.Others, otherRun{o.Package, o.Dir})
		}
		if found.Tests == nil {
			found.Tests = []report.Test{}
		}
		var b bytes.Buffer
		if err := printJSON(&b, found); err != nil {
			return err
		}
		if _, err := s.out.Write(inert.JSON(b.Bytes())); err != nil {
			return fmt.Errorf("print JSON: %w", err)
		}
	} else {
		fmt.Fprintln(s.err, "distkit report:", inert.Line(summaryOf(run, a)))
		if len(a.Tests) > 0 {
			for _, clue := range cluesOf(&a.Tests[0], witnessOf(&a.Tests[0], run, r.Dir), traffic.Load(r.Dir).Messages) {
				fmt.Fprintln(s.err, "    "+inert.Line(clue))
			}
		}
		if trial != nil && trial.Command != "" {
			fmt.Fprintln(s.err, "distkit report: replay:", trial.Command)
		}
		fmt.Fprintln(s.out, page)
		listOthers(s.err, r, others)
	}
	if show {
		return openPage(page)
	}
	return nil
}

// listOthers offers the runs of other packages, and other runs of r's package: each kept trial has one.
func listOthers(w io.Writer, r *kept.Run, others []*kept.Run) {
	var packages, dirs []string
	for _, o := range others {
		if o.Package == r.Package {
			dirs = append(dirs, o.Dir)
		} else if name := cmp.Or(o.Package, o.Dir); !slices.Contains(packages, name) {
			packages = append(packages, name)
		}
	}
	list := func(what string, args []string) {
		if len(args) > 0 {
			fmt.Fprintln(w, "distkit report:", what, asCalled("were kept too (go tool distkit report -all renders them all):"))
		}
		for _, arg := range args {
			fmt.Fprintln(w, asCalled("    go tool distkit report"), inert.Line(arg))
		}
	}
	list("other packages of the same test run", packages)
	list("other runs of this package", dirs)
}

// writePage puts the page where it belongs, whole or not at all. What is no
// regular file is written to: /dev/null has to stay what it is.
func writePage(name string, run *report.Run, dir string) error {
	var b bytes.Buffer
	if err := report.Write(&b, run, dir); err != nil {
		return err
	}
	write := maybe.WriteFile
	if info, err := os.Lstat(name); err == nil && !info.Mode().IsRegular() {
		write = os.WriteFile
	}
	if err := write(name, b.Bytes(), 0o600); err != nil {
		return fmt.Errorf("write the page: %w; -o names another place", err)
	}
	return nil
}

// summaryOf is the run in a line.
func summaryOf(run *report.Run, a *report.Analysis) string {
	failed, first := 0, ""
	for i := range a.Tests {
		t := &a.Tests[i]
		if t.Outcome != "failed" && t.Outcome != "unfinished" {
			continue
		}
		failed++
		if first == "" && len(t.Failures) > 0 {
			first = fmt.Sprintf("; first in %s: %s", t.Name, t.Failures[0].Summary)
		}
	}
	return fmt.Sprintf("%s, %s with clusters, %d failed%s", cmp.Or(run.Package, "a run"), plural.Of(len(a.Tests), "test"), failed, first)
}

// nothingKept is why there is no run to be shown.
type nothingKept string

func (n nothingKept) Error() string { return string(n) }

// chooseRun finds the run that is meant: a directory, a file, a package, or the
// newest of all, with those that belong to it.
func chooseRun(ctx context.Context, arg string) (r *kept.Run, others []*kept.Run, err error) {
	if arg != "" {
		if r, err := runAt(arg); r != nil || err != nil {
			return r, nil, err
		}
	}
	cfg, err := config.Load(".")
	if err != nil {
		return nil, nil, err
	}
	base, err := artifacts.Base(cfg.Artifacts.Dir)
	if err != nil {
		return nil, nil, err
	}
	runs, err := kept.Runs(base)
	if err != nil {
		return nil, nil, err
	}
	if len(runs) == 0 {
		if cfg.Artifacts.Keep == "never" {
			return nil, nil, nothingKept(`nothing is kept: keep = "never" in [artifacts]; DIST_ARTIFACTS_KEEP=failed go tool distkit test keeps what fails`)
		}
		return nil, nil, nothingKept(fmt.Sprintf("nothing kept yet: no run in %s has events; tests leave events there if they fail, or always with DIST_ARTIFACTS_KEEP=always; %s", base, onlyWithDist))
	}
	here, elsewhere := ofModule(ctx, runs)
	if arg == "" {
		if len(here) == 0 {
			return nil, nil, nothingKept(fmt.Sprintf("no run of this module was kept in %s, only runs of %s: name one of these packages; %s", base, strings.Join(packagesIn(elsewhere), ", "), onlyWithDist))
		}
		r = withFailure(here[0], runs)
		return r, r.Together(runs), nil
	}
	runs = append(here, elsewhere...)
	for _, r := range runs {
		if filepath.Base(r.Dir) == arg {
			return r, nil, nil
		}
	}
	wanted, err := packagesOf(ctx, arg)
	if err != nil {
		return nil, nil, err
	}
	for _, r := range runs {
		if wanted(r.Package) {
			return withFailure(r, runs), nil, nil
		}
	}
	return nil, nil, nothingKept(fmt.Sprintf("no run of %s was kept in %s, only runs of %s; tests leave their run there if they fail, or always with DIST_ARTIFACTS_KEEP=always",
		arg, base, strings.Join(packagesIn(runs), ", ")))
}

// withFailure returns the newest run of r's package and test run in which something failed, or else r.
// A failed trial has a run of its own, and that of the package's other tests ends after it.
func withFailure(r *kept.Run, runs []*kept.Run) *kept.Run {
	own := slices.DeleteFunc(r.Together(runs), func(o *kept.Run) bool { return o.Package != r.Package })
	if len(own) == 0 {
		return r
	}
	for _, o := range slices.Backward(append(own, r)) {
		run, err := readRun(o)
		if err == nil && slices.ContainsFunc(report.Analyze(run).Tests, func(t report.Test) bool { return len(t.Failures) > 0 }) {
			return o
		}
	}
	return r
}

// ofModule parts runs into those of the main modules here and all others. Where there
// is no module, all are of it.
func ofModule(ctx context.Context, runs []*kept.Run) (here, elsewhere []*kept.Run) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m").Output()
	modules := strings.Fields(string(out))
	if err != nil || slices.Contains(modules, "command-line-arguments") { // the go command's module of none
		return runs, nil
	}
	for _, r := range runs {
		if slices.ContainsFunc(modules, func(m string) bool { return r.Package == m || strings.HasPrefix(r.Package, m+"/") }) {
			here = append(here, r)
		} else {
			elsewhere = append(elsewhere, r)
		}
	}
	return here, elsewhere
}

// runAt is the run in a directory, or of a file; nil where it is something else.
func runAt(name string) (*kept.Run, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, nil // a package, perhaps
	}
	dir, file := name, filepath.Join(name, events.FileName)
	if !info.IsDir() {
		dir, file = filepath.Dir(name), name
	} else if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		if filepath.IsAbs(name) && !hasGoFiles(name) {
			return nil, nothingKept(fmt.Sprintf("%s has no %s: name the directory of a run, or a package", name, events.FileName))
		}
		return nil, nil
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if file, err = filepath.Abs(file); err != nil {
		return nil, err
	}
	return &kept.Run{Dir: dir, Events: file}, nil
}

func hasGoFiles(dir string) bool {
	names, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	return len(names) > 0
}

// relative tells patterns that only the go command can resolve.
var relative = regexp.MustCompile(`^\.\.?([/\\]|$)|\.\.\.`)

// packagesOf tells the packages that are meant. One may be named by the end of
// its path.
func packagesOf(ctx context.Context, arg string) (func(pkg string) bool, error) {
	if !relative.MatchString(arg) && !filepath.IsAbs(arg) {
		return func(pkg string) bool { return pkg == arg || strings.HasSuffix(pkg, "/"+arg) }, nil
	}
	list := exec.CommandContext(ctx, "go", "list", "-e", "-find", "-f", "{{.ImportPath}}", "--", arg)
	var stderr bytes.Buffer
	list.Stderr = &stderr
	b, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("go list %s: %w: %s", arg, err, bytes.TrimSpace(stderr.Bytes()))
	}
	paths := strings.Fields(string(b))
	if len(paths) == 0 || strings.Contains(paths[0], "...") { // go list -e repeats a pattern that it refuses
		return nil, fmt.Errorf("no packages match %s", arg)
	}
	return func(pkg string) bool { return slices.Contains(paths, pkg) }, nil
}

func packagesIn(runs []*kept.Run) []string {
	var names []string
	for _, r := range runs {
		names = append(names, cmp.Or(r.Package, filepath.Base(r.Dir)))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// reportedPackages are those of which runs were kept.
func reportedPackages() []string {
	cfg, err := config.Load(".")
	if err != nil {
		return nothing()
	}
	base, err := artifacts.Base(cfg.Artifacts.Dir)
	if err != nil {
		return nothing()
	}
	runs, err := kept.Runs(base)
	if err != nil || len(runs) == 0 {
		return nothing()
	}
	return packagesIn(runs)
}

// openPage hands the page to the browser of the desktop.
func openPage(page string) error {
	open := "xdg-open"
	switch {
	case runtime.GOOS == "darwin":
		open = "open"
	case runtime.GOOS == "windows":
		open = "explorer"
	case os.Getenv("DISPLAY") == "" && os.Getenv("WAYLAND_DISPLAY") == "":
		return fmt.Errorf("-open: there is no display here; open %s on a machine with a display", page)
	}
	if err := exec.Command(open, page).Start(); err != nil {
		return fmt.Errorf("-open: %w; open %s by hand", err, page)
	}
	return nil
}
