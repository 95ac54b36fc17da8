package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"time"
)

// What distgen and distvet cost is measured on a module that many people work
// on, as it is in the module cache. These are packages of it whose tests could
// well need clusters.
const largeModule = "github.com/ethereum/go-ethereum@v1.17.10"

var largePackages = []string{"./core/txpool/blobpool", "./eth/downloader", "./p2p", "./p2p/discover", "./triedb/pathdb"}

// A tree is a copy of that module which requires package dist, with a build cache
// of its own.
type tree struct {
	temp, dir string
	env       []string // of all processes; nil: this one's
}

func (t *tree) remove() { os.RemoveAll(t.temp) }

// errMissing is why there is no tree to measure in.
type errMissing struct{ error }

func newTree(ctx context.Context) (_ *tree, err error) {
	root, err := goList(ctx, ".", "{{.Module.Dir}}", "github.com/distkit/dist/bench")
	if err != nil {
		return nil, err
	}
	download := command(ctx, "go", "mod", "download", "-json", largeModule)
	download.Dir, download.Env = os.TempDir(), append(os.Environ(), "GOWORK=off", "GOFLAGS=-mod=mod")
	out, err := download.Output()
	var answer struct{ Dir, Error string }
	if jsonErr := json.Unmarshal(out, &answer); jsonErr != nil {
		return nil, errMissing{fmt.Errorf("go mod download %s: %w", largeModule, errors.Join(err, jsonErr))}
	}
	if answer.Error != "" {
		return nil, errMissing{errors.New(answer.Error)}
	}

	t := &tree{}
	if t.temp, err = os.MkdirTemp("", "dist-bench-"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			t.remove()
		}
	}()
	t.dir = filepath.Join(t.temp, "module")
	if err := os.CopyFS(t.dir, os.DirFS(answer.Dir)); err != nil {
		return nil, fmt.Errorf("copy %s: %w", largeModule, err)
	}
	if err := t.need(0); err != nil {
		return nil, err
	}
	if _, err := t.cpu(ctx, "go", "build", "-C", root, "-o", t.temp, "./cmd/distgen", "./cmd/distvet"); err != nil {
		return nil, err
	}
	// The cgo packages of a module would measure the C compiler.
	t.env = append(os.Environ(), "GOWORK=off", "CGO_ENABLED=0", "GOFLAGS=-mod=mod", "GOCACHE="+filepath.Join(t.temp, "cache"))
	for _, args := range [][]string{
		{"go", "mod", "edit", "-require=github.com/distkit/dist@v0.0.0", "-replace=github.com/distkit/dist=" + root},
		// The versions of what package dist needs have to find their way into go.mod,
		// and what is imported into the build cache.
		slices.Concat([]string{t.tool("distgen")}, largePackages),
		slices.Concat([]string{"go", "vet"}, largePackages),
		slices.Concat([]string{"go", "vet", "-vettool=" + t.tool("distvet")}, largePackages),
	} {
		if _, err := t.cpu(ctx, args...); err != nil {
			return nil, errMissing{fmt.Errorf("prepare %s: %w", largeModule, err)}
		}
	}
	return t, nil
}

func (t *tree) tool(name string) string { return filepath.Join(t.temp, name) }

// need has the packages need clusters, by a test that the build cache has seen
// before if, and only if, it has seen that number.
func (t *tree) need(number int) error {
	for _, p := range largePackages {
		if err := os.WriteFile(t.test(p), fmt.Appendf(nil, needyTest, path.Base(p), number), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func (t *tree) test(pkg string) string { return filepath.Join(t.dir, pkg, "zz_dist_bench_test.go") }

const needyTest = `package %s

import (
	"testing"

	"github.com/distkit/dist"
)

//dist:nodes=3
func TestDistBench(t *testing.T) { dist.Require(t) } // %d
`

// cpu runs a program and returns the processor time, in nanoseconds, that it and
// the programs it ran took.
func (t *tree) cpu(ctx context.Context, args ...string) (float64, error) {
	cmd := command(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Env = t.dir, t.env
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", filepath.Base(args[0]), err, out)
	}
	return float64(processCPU(cmd)), nil
}

// processCPU returns the CPU time of a command that has exited, including the children that it has waited for.
func processCPU(cmd *exec.Cmd) time.Duration {
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// inTurns runs both, one first in one round and the other in the next.
func (t *tree) inTurns(ctx context.Context, round int, ours, floor []string) (s sample, err error) {
	for i := range 2 {
		args, to := ours, &s.ours
		if (i+round)%2 == 1 {
			args, to = floor, &s.floor
		}
		if *to, err = t.cpu(ctx, args...); err != nil {
			return s, err
		}
	}
	return s, nil
}

func measureNone(ctx context.Context, t *tree, round int) (sample, error) {
	for _, p := range largePackages {
		for _, name := range []string{t.test(p), filepath.Join(t.dir, p, "dist_gen_test.go")} {
			if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
				return sample{}, err
			}
		}
	}
	return t.inTurns(ctx, round, []string{t.tool("distgen"), "./..."},
		[]string{"grep", "-rcF", "--include=*_test.go", "func Test", "."})
}

func measureSome(ctx context.Context, t *tree, round int) (sample, error) {
	if err := t.need(0); err != nil {
		return sample{}, err
	}
	return t.inTurns(ctx, round, []string{t.tool("distgen"), "./..."},
		slices.Concat([]string{"go", "list", "-tags=distgen", "-deps", "-test", "-export", "-compiled"}, largePackages))
}

func measureVet(ctx context.Context, t *tree, round int) (sample, error) {
	if err := t.need(1 + round); err != nil {
		return sample{}, err
	}
	return t.inTurns(ctx, round, slices.Concat([]string{"go", "vet", "-vettool=" + t.tool("distvet")}, largePackages),
		slices.Concat([]string{"go", "vet"}, largePackages))
}
