package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// A runner decides which steps have to run, and records their verdicts. Only execute runs on other goroutines.
type runner struct {
	options
	table    *table
	expected expectations
	store    store
	began    time.Time

	world      *world // the latest observation
	progressed bool   // a step that had no verdict has been started
}

// cheapestFirst sorts the steps of each tier by the time of their latest pass. Those that have none come first, as in the table.
func (r *runner) cheapestFirst(steps []*step) []*step {
	return slices.SortedStableFunc(slices.Values(steps), func(a, b *step) int {
		return cmp.Or(cmp.Compare(slices.Index(tiers, a.tier), slices.Index(tiers, b.tier)), cmp.Compare(r.usualTime(a), r.usualTime(b)))
	})
}

func (r *runner) usualTime(s *step) time.Duration {
	return r.store.load(timingKey(s.name, r.budget)).Wall
}

// recall returns the record of a step for its present inputs, and whether that makes it needless to run the step.
func (r *runner) recall(s *step) (last record, settled bool) {
	last = r.store.load(r.key(s, r.world))
	return last, !s.tier.always && (last.Verdict == passed || last.Verdict == skipped && s.daily)
}

func (r *runner) printList(steps []*step) (err error) {
	if r.world, err = r.table.observe(); err != nil {
		return err
	}
	for _, s := range steps {
		state := "due"
		if last, settled := r.recall(s); settled && !r.fresh {
			state = string(last.Verdict)
		}
		fmt.Printf("%s\t%s\t%s\n", s.tier.name, s.name, state)
	}
	return nil
}

// run gives each step a result, whatever becomes of the others. It fails only if the runner cannot go on.
func (r *runner) run(ctx context.Context, steps []*step) (*outcome, error) {
	if err := r.prepare(ctx, steps); err != nil {
		return nil, err
	}
	first := r.world
	o := new(outcome)
	for _, tier := range tiers {
		results, err := r.runTier(ctx, filter(steps, func(s *step) bool { return s.tier == tier }))
		if err != nil {
			return nil, err
		}
		o.results = append(o.results, results...)
	}
	o.changed = r.world.files.changedSince(first.files)
	o.wall = time.Since(r.began)
	return o, nil
}

// prepare installs the tools of all steps first, since an installation changes keys. It forgets
// before any step runs, so that a run without -fresh can continue one with it.
func (r *runner) prepare(ctx context.Context, steps []*step) (err error) {
	if packages := r.table.missingPackages(steps); packages != nil {
		if _, err := runShell(ctx, "install_debian "+strings.Join(packages, " "), nil, os.Stdout); err != nil {
			return fmt.Errorf("install %s: %w", strings.Join(packages, ", "), err)
		}
	}
	if r.world, err = r.table.observe(); err != nil || !r.fresh {
		return err
	}
	for _, s := range steps {
		if err := r.store.forget(r.key(s, r.world)); err != nil {
			return fmt.Errorf("forget the step %q: %w", s.name, err)
		}
	}
	_, err = output("go", "clean", "-testcache")
	return err
}

// An attempt is a step that has been started.
type attempt struct {
	step   *step
	before *world
	log    *os.File
	record record // without a verdict if the step was interrupted
	why    string // the cause of a failure or a skip
}

func (r *runner) runTier(ctx context.Context, steps []*step) (results []result, err error) {
	ended := make(chan *attempt, len(steps))
	for running := 0; len(steps) > 0 || running > 0; {
		if len(steps) == 0 || running == steps[0].tier.lanes {
			a := <-ended
			running--
			if err := r.store.checkSpace(); err != nil {
				return nil, err
			}
			if r.world, err = r.table.observe(); err != nil {
				return nil, err
			}
			results = append(results, r.finish(a))
			continue
		}
		s := steps[0]
		steps = steps[1:]
		last, settled := r.recall(s)
		switch hasTime := r.hasTimeFor(s, last); {
		case settled:
			results = append(results, result{record: last, remembered: true})
		case !hasTime && last.Verdict != "":
			results = append(results, result{record: last, remembered: true, note: "no time to try again"})
		case ctx.Err() != nil:
			results = append(results, result{record: record{Step: s.name}, note: "interrupted"})
		case !hasTime:
			results = append(results, result{record: record{Step: s.name}, note: "no time left"})
		default:
			a, err := r.begin(s)
			if err != nil {
				return nil, err
			}
			r.progressed = r.progressed || last.Verdict == "" && !s.tier.always
			running++
			go func() {
				r.execute(ctx, a)
				ended <- a
			}()
		}
	}
	return results, nil
}

// hasTimeFor reports whether a step should end within the limit of the run. Each run starts one step that has no
// verdict yet even if it does not fit, or neither a long step nor the steps behind a failing one would ever run.
func (r *runner) hasTimeFor(s *step, last record) bool {
	if r.limit == 0 || s.tier.always || !r.progressed && last.Verdict == "" {
		return true
	}
	return time.Since(r.began)+max(r.usualTime(s), last.Wall) <= r.limit
}

func (r *runner) begin(s *step) (*attempt, error) {
	log, err := os.CreateTemp(r.store.dir, "*.log")
	if err != nil {
		return nil, fmt.Errorf("create a log for the step %q: %w", s.name, err)
	}
	fmt.Printf("== %s: started after %s, output in %s\n", s.name, seconds(time.Since(r.began)), log.Name())
	return &attempt{step: s, before: r.world, log: log, record: record{Step: s.name}}, nil
}

// execute runs a step, and judges it.
func (r *runner) execute(ctx context.Context, a *attempt) {
	tally := a.log.Name() + ".skips"
	defer os.Remove(tally)
	began := time.Now()
	cpu, err := runShell(ctx, a.step.command, append(r.environment(a.step), "TALLY_FILE="+tally), a.log)
	skips, readErr := readSkips(tally)
	a.record.Ended, a.record.Wall, a.record.CPU, a.record.Skips = time.Now(), time.Since(began), cpu, skips
	if ctx.Err() != nil {
		a.why = "interrupted"
		return
	}
	a.record.Verdict = failed
	switch {
	case err != nil || readErr != nil:
		a.why = errors.Join(err, readErr).Error()
	case r.strict && !r.expected.cover(a.step.name, skips):
		a.why = "-strict allows no unexpected skip: install what is missing, or give the reason in " + skipsFile
	case slices.ContainsFunc(skips, skip.isCheck):
		a.record.Verdict = skipped
	default:
		a.record.Verdict = passed
	}
}

// finish prints the output of a step that has ended, and records its verdict. r.world has to be newer than that end.
func (r *runner) finish(a *attempt) result {
	res := result{record: a.record, note: a.why}
	fmt.Printf("\n== %s\n", a.step.name)
	io.Copy(os.Stdout, io.NewSectionReader(a.log, 0, 1<<62))
	a.log.Close()
	if res.Verdict == failed {
		res.note += "; see " + a.log.Name()
	} else {
		os.Remove(a.log.Name())
	}
	if err := r.remember(a); err != nil && res.Verdict != failed {
		res.note = "not recorded: " + err.Error()
	}
	fmt.Printf("== %s: %s\n\n", a.step.name, res)
	return res
}

// remember saves the verdict of an attempt, or returns why that cannot be done.
func (r *runner) remember(a *attempt) error {
	key := r.key(a.step, a.before)
	if a.record.Verdict == "" {
		return nil
	}
	if a.record.Verdict == failed {
		return r.store.save(key, a.record)
	}
	// Any file counts, not only an input: a step that writes into the checkout has to fail the next run, too.
	if changed := r.world.files.changedSince(a.before.files); len(changed) > 0 {
		return fmt.Errorf("%s changed meanwhile", changed[0])
	}
	if key != r.key(a.step, r.world) {
		return errors.New("a tool or its settings changed meanwhile")
	}
	if err := r.store.save(key, a.record); err != nil || a.record.Verdict != passed {
		return err
	}
	return r.store.save(timingKey(a.step.name, r.budget), a.record)
}
