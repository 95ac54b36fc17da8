package gobuild

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/text/progress"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Probe returns the executable of the readiness probe, whose only file is given. It is built once, and needs no modules. root is
// as in [Options].
func Probe(ctx context.Context, source []byte, root func() (string, error)) (string, error) {
	b := &Builder{
		Program: &config.Program{Name: "https-probe", Package: fmt.Sprintf("%x", sha256.Sum256(source))},
		// The tests' flags do not apply. An empty GOFLAGS would leave the flags of go env -w in effect.
		Options: &Options{Env: append(os.Environ(), "GOWORK=off", "GOFLAGS=-buildvcs=false"), Root: root},
	}
	x, err := b.OrPrebuilt(ctx, func(ctx context.Context) (*Executable, error) {
		path, err := b.compileProbe(ctx, source)
		return &Executable{Path: path}, err
	})
	return x.Path, err
}

func (b *Builder) compileProbe(ctx context.Context, source []byte) (path string, err error) {
	fail := func(err error, details ...string) (string, error) {
		if ctx.Err() != nil {
			return "", ctx.Err()
		}
		return "", &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Code: diagnostics.ProgramProbe, Op: "build the HTTPS probe", Err: err, Details: details,
		}}
	}
	if b.Go, err = LookPath("go", "", b.Options.Env); err != nil {
		return fail(errors.New("the go command is not in PATH"))
	}
	if dir, err := b.dir(); err == nil { // nodes that start together need not queue for the lock
		if path, _, ok := b.Kept(dir); ok {
			return path, nil
		}
	}
	ctx, stop := progress.Show(ctx, "building the HTTPS probe", progress.Stderr)
	defer stop()
	dir, unlock, err := b.Lock(ctx)
	if err != nil {
		return "", err
	}
	defer unlock()
	if path, _, ok := b.Kept(dir); ok {
		return path, nil
	}
	// An old go version in go.mod keeps accepting ciphers and certificates that later versions reject.
	if err := errors.Join(
		os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module probe\n\ngo 1.21\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "main.go"), source, 0o600),
	); err != nil {
		return fail(err)
	}
	b.Options.Dir = dir
	if out, err := b.Command(ctx, "build", "-ldflags=-s -w", "-o", outputOf(dir), "main.go").CombinedOutput(); err != nil {
		return fail(fmt.Errorf("go build: %w", err), Lines(out)...)
	}
	if path, _, err = b.keep(dir); err != nil {
		return fail(err)
	}
	return path, nil
}
