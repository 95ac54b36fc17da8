package suite

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/proctree"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs a package's real test binary as go test would. go test itself would link it for each run, and with -count the runs
// would share a process, which many correct tests do not allow.

// A realOrder says what one process on real Go runs.
type realOrder struct {
	run, skip string
	env       []string
	timeout   time.Duration // 0 for none
}

// A realRunner runs a binary once. The error is an infrastructure error, or context.Canceled.
type realRunner func(context.Context, realOrder) (*transcript.Package, error)

// realBuilds are the test binaries of a package that real Go has built. Each is built when it is first needed. Use them from one
// goroutine at a time, and remove them in the end.
type realBuilds struct {
	of   *run
	pkg  *Package
	dirs []string

	plain     func() (realRunner, error)
	withSites func() (*delayable, error) // nil if the binary cannot have sites
}

// A delayable is a binary that takes delays.
type delayable struct {
	*delay.Program
	run realRunner
	log string // see Program.Orders
}

func (r *run) newRealBuilds(ctx context.Context, p *Package) *realBuilds {
	b := &realBuilds{of: r, pkg: p}
	b.plain = sync.OnceValues(func() (realRunner, error) { return b.build(ctx, nil) })
	b.withSites = sync.OnceValues(func() (*delayable, error) {
		d, err := b.buildWithSites(ctx)
		if isOfCode(err) {
			r.Progress(fmt.Sprintf("cannot inject delays into the tests of %s on real Go: %v", p.Path, err))
			return nil, nil
		}
		return d, err
	})
	return b
}

// isOfCode reports whether a build has failed for its source, and not for the machine or because it was canceled.
func isOfCode(err error) bool {
	return err != nil && err != context.Canceled && !infra.IsMarked(err) && infra.Remedy(err.Error()) == ""
}

func (b *realBuilds) remove() {
	for _, dir := range b.dirs {
		os.RemoveAll(dir)
	}
}

// tempDir returns a new directory, which is removed with the binaries.
func (b *realBuilds) tempDir() (string, error) {
	dir, err := os.MkdirTemp(b.of.TempDir, "real-")
	if err != nil {
		return "", infra.Mark(fmt.Errorf("build the tests of %s: %w", b.pkg.Path, err))
	}
	b.dirs = append(b.dirs, dir)
	return dir, nil
}

// allFlags returns the user's build flags, with those of GOFLAGS.
func (r *run) allFlags() []string { return append(goflags.Split(r.GoFlags), r.BuildFlags...) }

func (r *run) userOverlay() (goflags.Overlay, error) {
	return goflags.ReadOverlay(goflags.Value(r.allFlags(), "overlay"), r.Dir)
}

func (b *realBuilds) buildWithSites(ctx context.Context) (*delayable, error) {
	r := b.of
	listed, err := r.goOutput(ctx, "", slices.Concat([]string{"list", "-e", "-deps", "-test", gobuild.ListFields}, gobuild.ListArgs(r.BuildFlags), []string{b.pkg.Path})...)
	if err != nil {
		return nil, err
	}
	var packages []*gobuild.Package
	for decoder := json.NewDecoder(strings.NewReader(listed)); decoder.More(); {
		packages = append(packages, new(gobuild.Package))
		if err := decoder.Decode(packages[len(packages)-1]); err != nil {
			return nil, fmt.Errorf("list the packages: %w", err)
		}
	}
	overlay, err := r.userOverlay()
	if err != nil {
		return nil, err
	}
	d := &delayable{Program: delay.Instrument(b.pkg.Path, packages, overlay)}
	if len(d.Sites) == 0 {
		return nil, nil
	}
	if d.run, err = b.build(ctx, d.Edits); err != nil {
		return nil, err
	}
	d.log = filepath.Join(b.dirs[len(b.dirs)-1], "delays")
	return d, nil
}

// build builds the binary, with other texts for some files.
func (b *realBuilds) build(ctx context.Context, edits delay.Edits) (realRunner, error) {
	r := b.of
	dir, err := b.tempDir()
	if err != nil {
		return nil, err
	}
	path, flags, env := filepath.Join(dir, filepath.Base(b.pkg.Path)+".test"), r.BuildFlags, []string{savesNoPlan}
	if runtime.GOOS == "windows" {
		path += ".exe"
	}
	if goflags.Value(r.allFlags(), "ldflags") == "" { // as go test does for a binary that it runs, since linking takes most of the time
		flags = append(slices.Clip(flags), "-ldflags=-s -w")
	}
	if edits != nil {
		overlay, err := r.writeOverlay(dir, edits)
		if err != nil {
			return nil, err
		}
		flags = append(goflags.Without(flags, goflags.Coverage...), "-cover=false", overlay) // the cover tool ignores an overlay
		if b.pkg.plan.Tests != nil {                                                         // so the programs of nodes are edited too
			env = append(env, "GOFLAGS="+goflags.Join(append(goflags.Split(r.GoFlags), overlay)))
		}
	}
	if _, err := r.goOutput(ctx, "", slices.Concat([]string{"test", "-c", "-vet=off", "-o", path}, flags, []string{b.pkg.Path})...); err != nil {
		return nil, err
	}
	root, err := r.goOutput(ctx, "", "env", "-json=false", "GOROOT") // GOFLAGS may have -json
	env = append(env, "PATH="+filepath.Join(strings.TrimSpace(root), "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"))
	return func(ctx context.Context, o realOrder) (*transcript.Package, error) {
		o.env = slices.Concat(env, o.env)
		return r.runBinary(ctx, b.pkg, path, o)
	}, err
}

// writeOverlay writes some edits into a directory, and returns the flag that adds them to the user's own overlay.
func (r *run) writeOverlay(dir string, edits delay.Edits) (flag string, err error) {
	overlay, err := r.userOverlay()
	if err != nil {
		return "", err
	}
	for i, path := range slices.Sorted(maps.Keys(edits)) {
		overlay[path] = filepath.Join(dir, fmt.Sprint(i, "_", filepath.Base(path)))
		err = cmp.Or(err, os.WriteFile(overlay[path], edits[path], 0o600))
	}
	name := filepath.Join(dir, "overlay.json")
	if err = cmp.Or(err, overlay.Write(name)); err != nil {
		return "", infra.Mark(fmt.Errorf("write an overlay: %w", err))
	}
	return "-overlay=" + name, nil
}

// goOutput runs a go command that has to succeed, with some input.
func (r *run) goOutput(ctx context.Context, input string, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	cmd := r.goCommand(args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(input), &stdout, &stderr
	if err := proctree.Run(ctx, cmd); ctx.Err() != nil {
		return "", context.Canceled
	} else if err != nil {
		return "", fmt.Errorf("run go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return stdout.String(), nil
}

// orderFor returns the order for some top-level tests of a package, or with nil for all that are selected.
func (r *run) orderFor(p *Package, tests []string) realOrder {
	run, skip := r.selection(goTestCommand{run: tests, skip: p.crashers})
	return realOrder{run: run, skip: skip, timeout: r.Timeout}
}

// runBinary is the realRunner for the binary at a path.
func (r *run) runBinary(ctx context.Context, p *Package, path string, o realOrder) (*transcript.Package, error) {
	launch := r.launch(p, append([]string{
		transcript.Flag, "-test.run=" + o.run, "-test.skip=" + o.skip,
		"-test.shuffle=" + cmp.Or(r.realShuffle, "off"), fmt.Sprint("-test.timeout=", o.timeout),
	}, forBinary(r.RealFlags)...))
	limited := ctx
	if o.timeout > 0 { // the binary's own timeout does not cover TestMain
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, max(o.timeout, r.Timeout)+time.Minute)
		defer cancel()
	}
	var output strings.Builder
	cmd := exec.Command(path, launch.Args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = launch.Dir, &output, &output, time.Second
	cmd.Env = append(launch.Env, o.env...)
	switch err := proctree.Run(limited, cmd); {
	case ctx.Err() != nil:
		return nil, context.Canceled
	case cmd.ProcessState == nil:
		return nil, fmt.Errorf("run the tests of %s: %w", p.Path, err)
	case cmd.ProcessState.Success():
		return transcript.ParsePackage(output.String(), true, capture.FramingOf(p.built.GoVersion)), nil
	}
	// A failure takes the way of go test -json, so that it has the same identity. The last line is go test's own.
	events, err := r.goOutput(ctx, fmt.Sprintf("%s\n\x16FAIL\t%s\t0s\n", strings.TrimSuffix(output.String(), "\n"), p.Path), "tool", "test2json")
	return transcript.ParseJSON(events), err
}
