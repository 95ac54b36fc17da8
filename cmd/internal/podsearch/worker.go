package podsearch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/podnode"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/sleep"
)

const (
	fetchEvery = 5 * time.Second  // an eviction loses this much work, plus the five seconds between a shard's writes
	lastFetch  = 15 * time.Second // the timeout of the fetch after Ctrl-C
	maxBarren  = 5                // how many pods in a row may be lost or refused without completing a trial
	retryPause = 5 * time.Second  // a quota still counts a pod that is terminating
)

// A worker runs the searches of one pod, and replaces the pod if it is lost.
type worker struct {
	Job
	name     string
	engine   *podnode.Engine
	root     string
	progress *progress

	pod       *pod // nil if it has none
	replacing bool // the worker has lost a pod
}

// run runs all searches. If it gives up, it returns the error, and also stores the error among the results.
func (w *worker) run(ctx context.Context) error {
	for _, s := range w.Searches {
		err := w.search(ctx, s)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			w.Log.Printf("%s gives up: %s", w.name, oneLine(err.Error()))
			if e, ok := errors.AsType[*engine.Error](err); ok {
				err = clustererr.Diagnose(e.Failure)
			}
			dir, saveErr := os.MkdirTemp(s.Results, w.name+"-")
			if saveErr == nil {
				saveErr = shard.SetProblem(dir, err.Error())
			}
			return errors.Join(err, saveErr)
		}
	}
	return nil
}

// search runs shards of s until one finishes. Each shard gets the time that the earlier shards did not use.
func (w *worker) search(ctx context.Context, s Search) error {
	left := w.Share
	for barren := 1; ; barren++ {
		result, err := w.shard(ctx, s, max(left, w.Share/10)) // a shorter search might lack evidence
		if result != nil && result.Totals.Trials() > 0 {
			left, barren = left-result.Elapsed, 0
		}
		switch {
		case err == nil, ctx.Err() != nil, barren == maxBarren:
			return err
		case isLost(err) && strings.Contains(err.Error(), "OOMKilled"): // Kubernetes' reason
			return fmt.Errorf("%v: a node may be leaking memory; otherwise raise memory in [kubernetes]", err)
		case isLost(err):
			w.Log.Printf("%s is lost, and will be replaced: %s", w.name, oneLine(errors.Unwrap(err).Error()))
			if w.pod == nil { // it never ran, and the scheduler may pick the same machine until it learns why
				sleep.For(ctx, retryPause)
			}
			w.pod, w.replacing = nil, true
			if left <= 0 {
				return nil
			}
		case w.pod == nil && w.replacing:
			sleep.For(ctx, retryPause)
		default:
			return err
		}
	}
}

// shard runs the test binary once. It returns the last result received, if any, even when it returns an error.
func (w *worker) shard(ctx context.Context, s Search, budget time.Duration) (_ *shard.Result, err error) {
	if w.pod == nil {
		if w.pod, err = newPod(ctx, w.engine); err != nil {
			return nil, err
		}
	}
	if err := w.pod.receive(ctx, s.Bundle); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(s.Results, w.name+"-")
	if err != nil {
		return nil, err
	}
	artifacts, output := filepath.Join(w.root, filepath.Base(dir)), filepath.Join(dir, "output.log")
	test, err := w.pod.start(ctx, engine.Command{
		Path: s.Bundle.binary(), Dir: s.Bundle.copyOf(s.Bundle.pkg), Log: output,
		Args: append([]string{"-test.v", "-test.paniconexit0", "-test.run=" + rerun.Pattern(s.Test), "-test.timeout=" + w.timeout().String()}, s.Flags...),
		Env:  slices.Concat(w.Env, s.Bundle.environment(), shard.Environment(budget, w.Failures, artifacts)),
	})
	if err != nil {
		return nil, err
	}
	w.Log.Printf("%s searches %s for %v", w.name, s.Name, budget.Round(time.Millisecond))

	m := &mirror{from: podDir{w.pod, artifacts}, to: dir}
	if err := w.follow(ctx, s, test, m); err != nil || ctx.Err() != nil {
		return m.result, err
	}
	if r, exit := m.result, test.Exit(); r == nil || !r.Finished || exit.Code != 0 && !r.FailsTest() {
		problem := fmt.Sprintf("%s has ended (%v) without a result that says why: see %s", s.Name, &exit, output)
		w.Log.Printf("%s: %s", w.name, problem)
		w.progress.quoteOnce(output)
		return r, shard.SetProblem(dir, problem)
	}
	return m.result, nil
}

// follow keeps a mirror up to date until the test exits or ctx is done.
func (w *worker) follow(ctx context.Context, s Search, test engine.Node, m *mirror) error {
	fetching, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(lastFetch, cancel) })()
	for last := false; !last; {
		select {
		case <-time.After(fetchEvery):
		case <-test.Done():
			last = true
		case <-ctx.Done():
			last = true
		}
		err := m.update(fetching)
		if m.result != nil {
			w.progress.observe(w.name, m.result)
		}
		if err != nil {
			test.Kill()
			return cmp.Or(lossOf(test), err) // only lossOf explains why a pod was lost
		}
	}
	return nil
}
