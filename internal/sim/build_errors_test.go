package sim

import (
	"errors"
	"io"
	"io/fs"
	"os/exec"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/runtime/diagnostics"
)

// said returns the error of a go command with some output.
func said(output string) error {
	lines := strings.Split(output, "\n")
	return &engine.Error{Failure: diagnostics.Failure{Code: diagnostics.ProgramBuild, Op: "build", Err: errors.New(lines[0]), Details: lines}}
}

func TestClassifyPlatform(t *testing.T) {
	const unfit = "go1.28.0 cannot be simulated, because its package sync is missing"
	unknown := support.Platform("linux", "amd64", "go1.20")
	for err, want := range map[error]string{
		unknown: unknown.Error(),
		said("# sync\ndist: simulate: " + unfit + "\nmore"):                     unfit + ": use an unmodified release",
		&engine.Error{Failure: diagnostics.Failure{Err: gobuild.ErrNoArchives}}: "this Go cannot be simulated",
	} {
		got := classify(err)
		isLimit := errors.Is(got, support.ErrPlatform) && errors.As(got, new(Unavailable)) && !isCompileError(err)
		if !isLimit || !strings.HasPrefix(got.Error(), want) || strings.Contains(got.Error(), "\n") {
			t.Errorf("%v: got %q, want an ErrPlatform of one line that begins with %q", err, got, want)
		}
	}
	for _, err := range []error{
		simbuild.NotSimulable("-msan cannot be simulated"),
		said("# db\ndb.go:3:2: undefined: sqlite3.Open"),
		said("dist: simulate: " + unfit + "\nwrite $WORK/b001/_pkg_.a: no space left on device"),
	} {
		if got := classify(err); errors.Is(got, support.ErrPlatform) {
			t.Errorf("%v is an ErrPlatform", got)
		}
	}
}

func TestClassify(t *testing.T) {
	for _, err := range []error{
		simbuild.NotSimulable("-race cannot be simulated"),
		said("# db\ndb.go:3:2: undefined: sqlite3.Open"),
		said("the go command is not in PATH"),
		said("go: go.mod file not found in current directory or any parent directory"),
		&engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Err: fs.ErrNotExist}},
	} {
		if got := classify(err); !errors.As(got, new(Unavailable)) {
			t.Errorf("%v: got %v, want an Unavailable", err, got)
		}
	}
	for err, remedy := range map[error]string{
		said("# a.test\nlink: mapping output file failed: no space left on device"):                           "disk space",
		said("1\n2\n3\n4\n5\nwrite $WORK/b001/_pkg_.a: disk quota exceeded"):                                  "disk space",
		said("a.test: /go/pkg/tool/link: signal: killed"):                                                     "memory",
		said("a: /go/pkg/tool/compile: signal: terminated"):                                                   "again",
		said("fatal error: runtime: out of memory"):                                                           "memory",
		said("open a.go: too many open files"):                                                                "ulimit -n",
		said("go: fork/exec compile: resource temporarily unavailable"):                                       "ulimit -u",
		said("open /cache/go-build/00/00-a: permission denied"):                                               "GOCACHE",
		said(`a.go:3:2: example.com/b@v1.0.0: Get "https://example.com": EOF`):                                "network",
		&engine.Error{Failure: diagnostics.Failure{Err: &infra.Error{Err: io.EOF, Remedy: "clean"}}}:          "clean",
		errors.New("an unforeseen error"):                                                                     "again",
		&engine.Error{Failure: diagnostics.Failure{Code: diagnostics.ProgramBuild, Err: new(exec.ExitError)}}: "again",
	} {
		got, ok := errors.AsType[*infra.Error](classify(err))
		if !ok || !strings.Contains(got.Remedy, remedy) || isCompileError(err) {
			t.Errorf("%v: got %v, want trouble with %q in its remedy", err, classify(err), remedy)
		}
	}
}
