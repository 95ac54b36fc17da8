package sim

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"strings"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file decides whether a failed build means that the test cannot be simulated.

// classify returns an Unavailable for an error that another try would repeat. Any other error is an infrastructure error.
func classify(err error) error {
	failed, ok := errors.AsType[*engine.Error](err)
	switch {
	case errors.As(err, new(simbuild.NotSimulable)), errors.Is(err, support.ErrPlatform):
		return Unavailable{err}
	case errors.Is(err, gobuild.ErrNoArchives):
		return Unavailable{support.PlatformError("this Go cannot be simulated, because " + gobuild.ErrNoArchives.Error())}
	case infra.IsMarked(err):
		return err
	case !ok:
		return troubled(err, remedyOf(err.Error()))
	}
	if len(failed.Details) > 0 {
		err = errors.New(strings.Join(failed.Details[:min(len(failed.Details), 5)], "; "))
	}
	if remedy := remedyOf(strings.Join(append([]string{failed.Error()}, failed.Details...), "\n")); remedy != "" {
		return troubled(err, remedy)
	}
	for _, line := range failed.Details {
		if m := unfitGo().FindStringSubmatch(line); m != nil {
			return Unavailable{support.PlatformError(m[1] + ": use an unmodified release of Go, set GOTOOLCHAIN, or upgrade github.com/distkit/dist")}
		}
	}
	isRefused := failed.Code == diagnostics.ProgramBuild || failed.Code == diagnostics.ProgramInstrument
	lacksSources := failed.Phase == diagnostics.PhaseExec && errors.Is(failed, fs.ErrNotExist)
	switch {
	case isRefused && len(failed.Details) > 0:
		return Unavailable{fmt.Errorf("the simulation does not build: %w", err)}
	case isRefused && !errors.As(failed, new(*exec.ExitError)), lacksSources:
		return Unavailable{err}
	}
	return troubled(err, "")
}

// unfitGo matches the line with which toolexec reports that its edits do not fit the source of Go.
var unfitGo = lazy.Regexp(`^dist: simulate: (.+ cannot be simulated, because .+)`)

func troubled(err error, remedy string) error {
	if remedy == "" {
		remedy = "check that TMPDIR and the caches of Go and dist are usable, and run the test again"
	}
	return &infra.Error{Err: fmt.Errorf("build the simulation: %w", err), Remedy: remedy}
}

// For a probe of the kernel these would be a lack, but any machine that can build the tests can also do them.
var (
	badDirectory = lazy.Regexp(`permission denied|operation not permitted|read-only file system|build cache|creating work dir|go-build.*no such file`)
	badDownload  = lazy.Regexp(`: (Get "|reading )https?://|: git (ls-remote|fetch) `)
	toolKilled   = lazy.Regexp(`(?m)(^|: )signal: `)
)

// remedyOf returns what to do about the trouble in the output of a build, or "" if it shows none.
func remedyOf(output string) string {
	switch remedy := infra.Remedy(output); {
	case remedy != "":
		return remedy
	case badDirectory().MatchString(output):
		return "make sure that the sources are readable, and that TMPDIR and GOCACHE are writable"
	case badDownload().MatchString(output):
		return "check the network, or run go mod download first"
	case toolKilled().MatchString(output):
		return "run the test again"
	}
	return ""
}

// isCompileError reports whether the go command has rejected the user's code.
func isCompileError(err error) bool {
	failed, ok := errors.AsType[*engine.Error](err)
	if !ok || len(failed.Details) == 0 {
		return false
	}
	err = classify(err)
	return errors.As(err, new(Unavailable)) && !errors.Is(err, support.ErrPlatform)
}

// brokenProgram returns the diagnosis of a program that does not compile for real processes either, or nil. A test with
// simulate=only would never build it for those, and would be skipped.
func brokenProgram(ctx context.Context, what simbuild.Simulation, options gobuild.Options) error {
	options.Dir = what.ConfigDir
	for _, p := range what.Programs {
		if _, err := gobuild.Build(ctx, p, options); errors.As(err, new(blame.BuildError)) && isCompileError(err) {
			return clustererr.Diagnose(clustererr.Of(err, diagnostics.Failure{}))
		}
	}
	return nil
}
