package gobuild

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/runtime/diagnostics"
)

// dir returns the directory of this build. It is the same for the same package, directory
// and flags.
func (b *Builder) dir() (string, error) {
	gob := b.Go
	if real, err := filepath.EvalSymlinks(gob); err == nil {
		gob = real // go test has another way to it than a shell
	}
	var with []string
	if b.Program.Failpoints {
		with = []string{gofail + gofailVersion, SafeCount}
	}
	if len(b.Program.Instrument) > 0 {
		with = slices.Concat(with, []string{InstrumentKey()}, b.Program.Instrument)
	}
	if b.Variant != nil {
		with = append(with, b.Variant.Key...)
	}
	h := sha256.New()
	for _, part := range slices.Concat(
		[]string{gob, b.Options.Dir, b.Program.Package, "args"}, b.Options.Flags.Args, []string{"env"}, b.Options.Flags.Env,
		[]string{value(b.Options.Environ(), "GOOS"), value(b.Options.Environ(), "GOARCH"), value(b.Options.Environ(), "GOWORK")}, with,
	) {
		fmt.Fprintf(h, "%q\n", part)
	}
	label := b.Program.Name
	if b.shared && !b.IsTestBinary() {
		pkg, _ := b.Program.Source()
		label = filepath.Base(filepath.Join(b.Options.Dir, pkg))
	}
	name := fmt.Sprintf("%s-%s", label, hex.EncodeToString(h.Sum(nil)[:10]))
	cache, err := os.UserCacheDir()
	if err == nil {
		dir := filepath.Join(cache, "dist", "build", name)
		if err = writable(dir); err == nil {
			return dir, nil
		}
	}
	if b.Options.Root == nil {
		return "", b.Fail("create a directory for builds", err)
	}
	root, err := b.Options.Root()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "build", name)
	if err := writable(dir); err != nil {
		return "", &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: "create a directory for builds", Path: dir, Err: err}}
	}
	return dir, nil
}

// Lock returns the directory of this build when no other process uses it.
func (b *Builder) Lock(ctx context.Context) (dir string, unlock func(), err error) {
	if dir, err = b.dir(); err != nil {
		return "", nil, err
	}
	lock := flock.New(filepath.Join(dir, "lock"))
	if _, err := lock.TryLockContext(ctx, 5*time.Millisecond); err != nil {
		return "", nil, b.Fail("lock "+dir, err)
	}
	return dir, func() { lock.Close() }, nil
}

// writable makes sure that a directory exists and that this user can write to it.
func writable(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	return f.Close()
}

// Nodes are started and restarted from a copy of what go build has made. A later build does
// not change the copy. Its name depends on its contents.
const keptFile = "kept" // what the output looked like, and the name of its copy

// outputOf returns the file that go build writes, in the directory of a build.
func outputOf(dir string) string {
	if runtime.GOOS == "windows" {
		return filepath.Join(dir, "output.exe")
	}
	return filepath.Join(dir, "output")
}

func (b *Builder) copyOf(dir, key string) string {
	return filepath.Join(dir, key, b.Program.Name+filepath.Ext(outputOf(dir)))
}

// Kept finds the copy of the output, without reading either.
func (b *Builder) Kept(dir string) (path, key string, ok bool) {
	info, err := os.Stat(outputOf(dir))
	if err != nil {
		return "", "", false
	}
	text, err := os.ReadFile(filepath.Join(dir, keptFile))
	if err != nil {
		return "", "", false
	}
	key, ok = strings.CutPrefix(string(text), outputStamp(info)+" ")
	path = b.copyOf(dir, key)
	if ok && b.shared {
		linkToSibling(path)
	}
	if copied, err := os.Stat(path); !ok || err != nil || copied.Size() != info.Size() {
		return "", "", false
	}
	pin(path)
	MarkUsed(path)
	return path, key, true
}

// linkToSibling creates a copy that is missing as a hard link to that of another program. Each program
// needs a file with its own name, since its processes are known by it.
func linkToSibling(path string) {
	if _, err := os.Stat(path); err == nil {
		return
	}
	dir := filepath.Dir(path)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.Name() != pinFile && os.Link(filepath.Join(dir, e.Name()), path) == nil {
			return
		}
	}
}

func outputStamp(info fs.FileInfo) string {
	return fmt.Sprintf("%d %d", info.Size(), info.ModTime().UnixNano())
}

// keep copies the output, unless there is a copy already.
func (b *Builder) keep(dir string) (path, key string, err error) {
	if path, key, ok := b.Kept(dir); ok {
		return path, key, nil
	}
	output := outputOf(dir)
	// If a process was killed while it built, its go command may still run. It has no lock,
	// and may still write.
	for range 20 {
		before, err := os.Stat(output)
		if err != nil {
			return "", "", err
		}
		path, key, err = b.copy(dir, output)
		if err != nil {
			return "", "", err
		}
		after, err := os.Stat(output)
		if err == nil && os.SameFile(before, after) && outputStamp(before) == outputStamp(after) {
			pin(path)
			MarkUsed(path)
			err = os.WriteFile(filepath.Join(dir, keptFile), []byte(outputStamp(after)+" "+key), 0o600)
			prune(filepath.Dir(dir), time.Now())
			evict(dir, maxCacheSize, time.Now())
			return path, key, err
		}
		time.Sleep(50 * time.Millisecond)
	}
	return "", "", fmt.Errorf("%s changes all the time", output)
}

func (b *Builder) copy(dir, output string) (path, key string, err error) {
	temp, err := os.CreateTemp(dir, "copy-*")
	if err != nil {
		return "", "", err
	}
	defer os.Remove(temp.Name())
	from, err := os.Open(output)
	if err != nil {
		temp.Close()
		return "", "", err
	}
	defer from.Close()
	sum := sha256.New()
	_, err = io.Copy(io.MultiWriter(temp, sum), from)
	err = errors.Join(err, temp.Chmod(0o700), temp.Close())
	if err != nil {
		return "", "", err
	}
	key = hex.EncodeToString(sum.Sum(nil)[:16])
	path = b.copyOf(dir, key)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", "", err
	}
	if isIntact(path, key) {
		return path, key, nil // it may run, and is the same
	}
	return path, key, os.Rename(temp.Name(), path)
}

// MarkUsed marks an executable as used, so that prune keeps it.
func MarkUsed(path string) {
	now := time.Now()
	os.Chtimes(filepath.Dir(path), now, now)
	os.Chtimes(filepath.Dir(filepath.Dir(path)), now, now)
}
