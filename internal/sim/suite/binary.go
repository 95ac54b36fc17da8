package suite

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/sys/proctree"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs a package's real test binary as go test would. go test itself would link it for each run, and with -count the runs
// would share a process, which many correct tests do not allow.

// A realBinary is the test binary of a package, built by real Go.
type realBinary struct {
	of     *run
	pkg    *Package
	path   string
	goRoot string
}

// buildReal builds the binary. The caller removes it. The error is the machine's trouble, or context.Canceled.
func (r *run) buildReal(ctx context.Context, p *Package) (*realBinary, error) {
	dir, err := os.MkdirTemp(r.TempDir, "real-")
	if err != nil {
		return nil, err
	}
	b := &realBinary{of: r, pkg: p, path: filepath.Join(dir, filepath.Base(p.Path)+".test")}
	if runtime.GOOS == "windows" {
		b.path += ".exe"
	}
	if _, err := r.goOutput(ctx, "", slices.Concat([]string{"test", "-c", "-vet=off", "-o", b.path}, r.BuildFlags, []string{p.Path})...); err != nil {
		return nil, err
	}
	root, err := r.goOutput(ctx, "", "env", "-json=false", "GOROOT") // GOFLAGS may have -json
	b.goRoot = strings.TrimSpace(root)
	return b, err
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

// run is a realRunner.
func (b *realBinary) run(ctx context.Context, tests []string) (*transcript.Package, error) {
	r := b.of
	run, skip := r.selection(goTestCommand{run: tests, skip: b.pkg.crashers})
	launch := r.launch(b.pkg, append([]string{
		transcript.Flag, "-test.run=" + run, "-test.skip=" + skip,
		"-test.shuffle=" + cmp.Or(r.realShuffle, "off"), fmt.Sprint("-test.timeout=", r.Timeout),
	}, forBinary(r.RealFlags)...))
	limited := ctx
	if r.Timeout > 0 { // the binary's own timeout does not cover TestMain
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, r.Timeout+time.Minute)
		defer cancel()
	}
	var output strings.Builder
	cmd := exec.Command(b.path, launch.Args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = launch.Dir, &output, &output, time.Second
	cmd.Env = append(launch.Env, savesNoPlan, "PATH="+filepath.Join(b.goRoot, "bin")+string(filepath.ListSeparator)+os.Getenv("PATH"))
	switch err := proctree.Run(limited, cmd); {
	case ctx.Err() != nil:
		return nil, context.Canceled
	case cmd.ProcessState == nil:
		return nil, fmt.Errorf("run the tests of %s: %w", b.pkg.Path, err)
	case cmd.ProcessState.Success():
		return transcript.ParsePackage(output.String(), true, capture.FramingOf(b.pkg.built.GoVersion)), nil
	}
	// A failure takes the way of go test -json, so that it has the same identity. The last line is go test's own.
	events, err := r.goOutput(ctx, fmt.Sprintf("%s\n\x16FAIL\t%s\t0s\n", strings.TrimSuffix(output.String(), "\n"), b.pkg.Path), "tool", "test2json")
	return transcript.ParseJSON(events), err
}
