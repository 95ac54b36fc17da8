package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/procfs"
)

// testCommand returns the command for a default run of a test, or of a subtest such as TestDirected/bug-1.
func (w *workshop) testCommand(ctx context.Context, b binary, s subject, test string, seed uint64) *exec.Cmd {
	pattern := "^" + strings.ReplaceAll(test, "/", "$/^") + "$"
	cmd := exec.CommandContext(ctx, b.path, "-test.v", "-test.timeout=0", "-test.run="+pattern)
	cmd.Dir = b.dir
	simulate := "on"
	if w.real {
		simulate = "off"
	}
	cmd.Env = append(os.Environ(), outsideWorkspace...)
	cmd.Env = append(cmd.Env, s.env(), fmt.Sprint("DIST_SEED=", seed), "DIST_SIMULATE="+simulate,
		"DIST_EXPLORE=", "DIST_EXPLORE_SHRINK=0", "DIST_EXPLORE_PARALLEL=1", "DIST_ARTIFACTS_DIR="+filepath.Join(w.dir, "artifacts"))
	return cmd
}

// search runs one search until it has used its CPU time.
func (w *workshop) search(ctx context.Context, s subject, v variant, seed uint64) (c count, err error) {
	b, err := w.binary(ctx, build{s.system, v.revision})
	if err != nil {
		return c, err
	}
	artifacts, err := os.MkdirTemp(w.dir, "search-")
	if err != nil {
		return c, err
	}
	defer os.RemoveAll(artifacts)
	failures := shard.MaxFailures
	if w.first {
		failures = 1
	}
	// Each bug has seeds of its own, or one lucky trial would count for many in the sums.
	cmd := w.testCommand(ctx, b, s, s.test, seed+uint64(crc32.ChecksumIEEE([]byte(s.bug))))
	cmd.Env = append(cmd.Env, shard.Environment(24*time.Hour, failures, artifacts)...)
	if v.theme != allThemes {
		cmd.Env = append(cmd.Env, search.EnvTheme+"="+v.theme)
	}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	used, isSpent, err := runFor(cmd, w.cpu)
	if err := errors.Join(err, ctx.Err(), w.keepLog(out.Bytes(), s, v.String(), seed)); err != nil {
		return c, err
	}
	in, err := shard.Load(artifacts)
	if err != nil || len(in.Results) != 1 || !isSpent && !w.first {
		return c, errors.Join(err, fmt.Errorf("the search with %v has ended early, or without a result: see why with -logs", v))
	}
	totals := in.Results[0].Totals
	c = count{searches: 1, trials: totals.Trials(), cpu: used}
	c.failing = totals.With(judge.Failed) + totals.With(judge.Known) // a failure is known from its second time on
	if c.failing > 0 {
		c.finds = 1
	}
	return c, nil
}

// runFor runs a command, and interrupts it once it has spent some CPU time, with the children that it has waited for. It returns
// the time that was used in the end, and reports whether the command has lasted that long. Its exit status is no error.
func runFor(cmd *exec.Cmd, budget time.Duration) (used time.Duration, isSpent bool, err error) {
	if err := cmd.Start(); err != nil {
		return 0, false, err
	}
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_ = cmd.Wait() // a search that finds a bug fails
	}()
	for {
		select {
		case <-exited:
			return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), isSpent, nil
		case <-time.After(200 * time.Millisecond):
		}
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", cmd.Process.Pid)) // it may have just exited
		if p, _ := procfs.ParseStat(string(stat)); !isSpent && p.CPU+p.ChildrenCPU >= budget {
			isSpent = cmd.Process.Signal(os.Interrupt) == nil
		}
	}
}

var unsafeInName = regexp.MustCompile(`[^\w.-]`)

// keepLog saves the output of a run, if the user wants that.
func (w *workshop) keepLog(out []byte, s subject, kind string, seed uint64) error {
	if w.logs == "" {
		return nil
	}
	name := unsafeInName.ReplaceAllString(fmt.Sprintf("%v.%s.%d.log", s, kind, seed), "_")
	return os.WriteFile(filepath.Join(w.logs, name), out, 0o666)
}
