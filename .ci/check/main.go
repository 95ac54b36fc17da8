// Check runs the steps of .ci/steps.toml, and remembers those that pass. .ci/run builds and starts it;
// .ci/run -h prints its usage.
//
// Named steps that can be listed and selected are those of go tool dist test, and keys that are hashes of a
// step's inputs are those of Task and Bazel. Task itself keeps its hashes for each checkout, ends at the first
// failure, and has no verdict for a step that could not run.
//
// It is a module of its own, so that it can still report a mistake in dist's go.mod.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

const usage = `usage: .ci/run     [FLAG...] [JOB|STEP|REGEXP]...
       .ci/nightly [FLAG...] [gates|experiments|STEP|REGEXP]... [BUDGET]

Runs the selected steps of .ci/steps.toml, or all of them. A job, such as lint, api or extended,
is the part of a step's name before the slash. A step that has passed on this machine with the
same inputs is not run again. BUDGET, such as 1m, replaces the time of each search that goes on
for as long as it finds nothing.

  -list      print the tier, the name and the state of each step, and run nothing
  -fresh     forget what has passed, and clear Go's test cache
  -for=TIME  start only the steps that fit into TIME, such as 30m; the next run does the rest
  -strict    fail a step that skips a test or a check, unless .ci/skips gives the reason

The exit status is 1 if a step fails or the checkout changes, 2 if the steps cannot be run,
and 3 if some are left for the next run, as after an interrupt.
`

const (
	exitFailed     = 1
	exitError      = 2
	exitUnfinished = 3
)

// options are what the command line asks for.
type options struct {
	nightly, list, fresh, strict bool
	limit                        time.Duration // 0 for none
	budget                       string
	selectors                    []string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(ctx, stop) // a second signal does not wait for the steps to clean up
	status, err := check(ctx, parseOptions(os.Args[1:]))
	if err != nil {
		fmt.Fprintln(os.Stderr, ".ci/run:", err)
		status = exitError
	}
	os.Exit(status)
}

// parseOptions accepts flags before and after the names of steps. It exits if they are wrong.
func parseOptions(args []string) (o options) {
	flags := flag.NewFlagSet(".ci/run", flag.ExitOnError)
	flags.Usage = func() { fmt.Fprint(os.Stderr, usage) }
	flags.BoolVar(&o.nightly, "nightly", false, "")
	flags.BoolVar(&o.list, "list", false, "")
	flags.BoolVar(&o.fresh, "fresh", false, "")
	flags.BoolVar(&o.strict, "strict", false, "")
	flags.DurationVar(&o.limit, "for", 0, "")
	for flags.Parse(args); flags.NArg() > 0; flags.Parse(flags.Args()[1:]) {
		arg := flags.Arg(0)
		if d, err := time.ParseDuration(arg); o.nightly && err == nil && d > 0 {
			o.budget = arg
		} else {
			o.selectors = append(o.selectors, arg)
		}
	}
	return o
}

// check does what o asks for in the checkout that is the working directory, and returns the exit status.
func check(ctx context.Context, o options) (status int, err error) {
	if o.limit < 0 {
		return 0, fmt.Errorf("-for=%s is negative", o.limit)
	}
	r := &runner{options: o, began: time.Now()}
	if r.table, err = readTable(tableFile); err != nil {
		return 0, err
	}
	steps, err := r.table.selected(o.nightly, o.selectors)
	if err != nil {
		return 0, err
	}
	if r.expected, err = readExpectations(skipsFile); err != nil {
		return 0, err
	}
	if r.store, err = openStore(); err != nil {
		return 0, err
	}
	steps = r.cheapestFirst(steps)
	if o.list {
		return 0, r.printList(steps)
	}
	outcome, err := r.run(ctx, steps)
	if err != nil {
		return 0, err
	}
	outcome.print(os.Stdout, r.expected)
	return outcome.status(), nil
}
