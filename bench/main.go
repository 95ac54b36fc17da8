package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/distkit/dist/bench/internal/inside"
)

func main() {
	// SIGTERM is what timeout(1) and CI services send, SIGHUP comes from a terminal that is closed.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	switch err := run(ctx, os.Args[1:], os.Stdout, os.Stderr); err {
	case nil, flag.ErrHelp:
	case errUsage:
		os.Exit(2)
	default:
		fmt.Fprintf(os.Stderr, "bench: %v\n", err)
		os.Exit(1)
	}
}

// errUsage has been told already.
var errUsage = errors.New("usage")

// run measures the selected lines and prints each as soon as it is measured. If ctx
// ends before all is measured, run prints what there is of the line that it was at,
// and returns an error.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.SetOutput(stderr)
	pattern := flags.String("run", "", "measure only the lines that match this `regexp`")
	rounds := flags.Int("rounds", 25, "measure each line `n` times, in turns with its floor, and print the medians")
	count := flags.Int("count", 1, "measure and print all lines `n` times, for benchstat")
	pkg := flags.String("package", "", "measure in the test binary of the package in this `directory` (default: the raft example)")
	program := flags.String("program", "etcd@examples/etcd", "measure lease_kept with this `program@directory` of a distributed.toml")
	race := flags.Bool("race", false, "build the test binary with the race detector")
	if err := flags.Parse(args); err != nil {
		if err == flag.ErrHelp {
			return err
		}
		return errUsage
	}
	re, err := regexp.Compile(*pattern)
	if err != nil || flags.NArg() > 0 || *rounds < 1 || *count < 1 {
		fmt.Fprintln(stderr, "usage: bench [-run regexp] [-rounds n] [-count n] [-package dir] [-program name@dir] [-race]")
		return errUsage
	}
	selected := slices.DeleteFunc(slices.Clone(lines), func(l line) bool { return !re.MatchString(l.name) })
	if len(selected) == 0 {
		return fmt.Errorf("no line matches %q", *pattern)
	}
	in := place{pkg: *pkg, race: *race, program: *program}
	defer in.remove()
	fmt.Fprintf(stdout, "goos: %s\ngoarch: %s\n# %s, %d CPUs\n", runtime.GOOS, runtime.GOARCH, runtime.Version(), runtime.NumCPU())
	for range *count {
		if err := in.measure(ctx, selected, *rounds, stdout, stderr); err != nil {
			return err
		}
	}
	return nil
}

// measure prints the lines as they are measured.
func (p *place) measure(ctx context.Context, selected []line, rounds int, stdout, stderr io.Writer) error {
	for i, l := range selected {
		n := rounds
		if l.rounds > 0 {
			n = min(n, l.rounds)
		}
		var samples []sample
		var err error
		for len(samples) < n && err == nil {
			var s sample
			if s, err = l.measure(ctx, p, len(samples)); err == nil {
				samples = append(samples, s)
			}
		}
		if len(samples) > 0 {
			l.print(stdout, samples)
		}
		var missing errMissing
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("ended early, with %d of %d rounds of %s and without the %d lines after it: %w", len(samples), n, l.name, len(selected)-i-1, ctx.Err())
		case errors.As(err, &missing):
			fmt.Fprintf(stderr, "bench: %s is skipped: %v\n", l.name, missing)
		case err != nil:
			return fmt.Errorf("measure %s, round %d: %w", l.name, len(samples)+1, err)
		}
	}
	return nil
}

// print writes medians in the format of go test -bench, which benchstat reads.
func (l *line) print(w io.Writer, samples []sample) {
	var ours, floors []float64
	for _, s := range samples {
		ours, floors = append(ours, s.ours), append(floors, s.floor)
	}
	value, floor := quantile(ours, 0.5), quantile(floors, 0.5)
	unit := "ns/op"
	if l.bytes {
		unit = "bytes"
	}
	r := testing.BenchmarkResult{N: len(samples), Extra: map[string]float64{unit: value, "floor-" + unit: floor, "ratio": value / floor}}
	fmt.Fprintf(w, "# %s; floor: %s\nBenchmarkDist/%-19s %s\n", l.doc, l.floor, l.name, r)
}

// quantile interpolates between the two nearest of the values.
func quantile(values []float64, q float64) float64 {
	v := slices.Sorted(slices.Values(values))
	at := q * float64(len(v)-1)
	low := int(at)
	if low+1 == len(v) {
		return v[low]
	}
	return v[low] + (at-float64(low))*(v[low+1]-v[low])
}

// A place is where lines are measured. What a line needs is made for the first
// that does.
type place struct {
	pkg     string
	race    bool
	program string // of kept: "name@directory"
	kept    *kept
	binary  *binary
	disks   *binary // the same with package disk, which others are to do without
	tree    *tree
	missing error // why there is no tree
}

func (p *place) remove() {
	if p.kept != nil {
		p.kept.remove()
	}
	if p.binary != nil {
		p.binary.remove()
	}
	if p.disks != nil {
		p.disks.remove()
	}
	if p.tree != nil {
		p.tree.remove()
	}
}

// inBinary has a line measured in a test binary.
func inBinary(measure func(context.Context, *binary, int) (sample, error)) func(context.Context, *place, int) (sample, error) {
	return func(ctx context.Context, p *place, round int) (sample, error) {
		if p.binary == nil {
			b, err := build(ctx, p.pkg, p.race)
			if err != nil {
				return sample{}, err
			}
			p.binary = b
		}
		return measure(ctx, p.binary, round)
	}
}

// onDisk has a line measured in a test binary whose nodes can have disks of their own.
func onDisk(j inside.Job) func(context.Context, *place, int) (sample, error) {
	return func(ctx context.Context, p *place, _ int) (sample, error) {
		if p.disks == nil {
			b, err := build(ctx, p.pkg, p.race, "github.com/distkit/dist/disk")
			if err != nil {
				return sample{}, err
			}
			p.disks = b
		}
		s, err := p.disks.do(ctx, j)
		return sample{s.Ours, s.Floor}, err
	}
}

// inTree has a line measured in a large module, if that can be had.
func inTree(measure func(context.Context, *tree, int) (sample, error)) func(context.Context, *place, int) (sample, error) {
	return func(ctx context.Context, p *place, round int) (sample, error) {
		if p.tree == nil && p.missing == nil {
			p.tree, p.missing = newTree(ctx)
		}
		if p.missing != nil {
			return sample{}, p.missing
		}
		return measure(ctx, p.tree, round)
	}
}
