// Systems measures how well a search finds planted bugs, in failing trials for each CPU minute.
//
//	go run ./bench/systems [flags] SYSTEM[/BUG]...
//
// A search goes on after a failure here, because the time to the first one is too noisy to compare. See README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/distkit/dist/internal/search/faultplan"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "systems:", err)
		os.Exit(1)
	}
}

// options are the flags of the command.
type options struct {
	cpu      time.Duration
	seed     uint64
	seeds    int
	against  string
	themes   string
	first    bool
	real     bool
	prove    bool
	parallel int
	logs     string
}

// parse returns the options, and the other arguments.
func parse(args []string) (o options, rest []string, err error) {
	flags := flag.NewFlagSet("systems", flag.ContinueOnError)
	flags.DurationVar(&o.cpu, "cpu", 45*time.Second, "the CPU `time` of each search, with all its processes")
	flags.Uint64Var(&o.seed, "seed", 1, "the `seed` of the first search for each bug")
	flags.IntVar(&o.seeds, "seeds", 1, "search for each bug with `n` seeds")
	flags.StringVar(&o.against, "against", "", "also search with the dist of this git `revision`")
	flags.StringVar(&o.themes, "themes", allThemes, "search with each of these `themes` alone, as in storm,messages; \"all\" is the usual mix")
	flags.BoolVar(&o.first, "first", false, "end each search at its first failure, which is quicker if only the finds count")
	flags.BoolVar(&o.real, "real", false, "search on real processes")
	flags.BoolVar(&o.prove, "prove", false, "run the scripted tests instead: each has to fail with its bug, and pass without")
	flags.IntVar(&o.parallel, "parallel", runtime.NumCPU(), "run `n` searches at once")
	flags.StringVar(&o.logs, "logs", "", "keep the output of each run in this `directory`, which can reveal a held-out bug")
	if err := flags.Parse(args); err != nil {
		return o, nil, err
	}
	switch {
	case flags.NArg() == 0:
		return o, nil, errors.New("name a system, as in: go run ./bench/systems -cpu=20s shards cache/bug-1")
	case o.cpu <= 0, o.seed == 0, o.seeds < 1, o.parallel < 1:
		return o, nil, errors.New("-cpu, -seed, -seeds and -parallel have to be positive")
	case runtime.GOOS != "linux":
		return o, nil, errors.New("simulation and the accounting of CPU time need Linux")
	}
	known := []string{allThemes}
	for _, theme := range faultplan.Themes {
		known = append(known, theme.Name)
	}
	for _, v := range o.variants() {
		if !slices.Contains(known, v.theme) {
			return o, nil, fmt.Errorf("no theme is called %q: name some of %s", v.theme, strings.Join(known, ","))
		}
	}
	return o, flags.Args(), nil
}

// A variant is one way to search, and a column of the table.
type variant struct {
	revision string // "" for the working tree
	theme    string
}

const allThemes = "all"

func (v variant) String() string {
	if v.revision != "" {
		return v.revision
	}
	return v.theme
}

func (o options) variants() (all []variant) {
	if o.against != "" {
		all = append(all, variant{revision: o.against, theme: allThemes})
	}
	for _, theme := range strings.Fields(strings.ReplaceAll(o.themes, ",", " ")) {
		all = append(all, variant{theme: theme})
	}
	return all
}

func run(ctx context.Context, args []string, stdout io.Writer) error {
	o, args, err := parse(args)
	if err != nil {
		return err
	}
	w, err := newWorkshop(ctx, o)
	if err != nil {
		return err
	}
	defer w.remove()
	subjects, err := subjectsOf(w.root, args)
	if err != nil {
		return err
	}
	if o.prove {
		return w.proveAll(ctx, subjects, stdout)
	}
	return w.measure(ctx, subjects, stdout)
}

// measure prints a row for each subject as soon as it is measured, and then their sums. A missed bug is a result, but a failure
// of a correct system is an error.
func (w *workshop) measure(ctx context.Context, subjects []subject, stdout io.Writer) error {
	variants := w.variants()
	t := newTable(stdout, subjects, variants, w.seeds)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(w.parallel)
	for row, s := range subjects {
		for seed := range uint64(w.seeds) {
			for column, v := range variants { // the variants take turns, so that they meet the same load
				g.Go(func() error {
					c, err := w.search(ctx, s, v, w.seed+seed)
					if err != nil {
						return fmt.Errorf("search %v: %w", s, err)
					}
					t.add(row, column, c)
					return nil
				})
			}
		}
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return t.finish()
}
