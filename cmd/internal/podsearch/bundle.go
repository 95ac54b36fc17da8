package podsearch

import (
	"cmp"
	"context"
	"debug/elf"
	"debug/gosym"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/prebuilt"
)

// A Bundle holds everything that a pod needs to run the tests of one package. It is a copy, so that a pod that
// starts late gets the same files as the first pod, even if the originals have been edited since.
type Bundle struct {
	dir    string // the same path on this machine and in the pods
	pkg    string // the package's directory
	config *config.Config
}

// maxCopied limits the total size of a bundle's files in bytes, not counting executables that were built. The files
// reach every pod through the API server.
const maxCopied = 1 << 30

// NewBundle returns an empty bundle for the package in a directory. It fails if the configuration is invalid, or if
// its pod settings differ from those of an earlier bundle.
func (f *Fleet) NewBundle(pkg string) (*Bundle, error) {
	c, err := config.Load(pkg)
	if err != nil {
		return nil, err
	}
	if f.first != nil && !reflect.DeepEqual(c.Kubernetes, f.first.config.Kubernetes) {
		return nil, fmt.Errorf("%s and %s cannot share pods, because their [kubernetes] settings differ: make them equal, or search the packages separately", f.first.pkg, pkg)
	}
	dir, err := os.MkdirTemp(f.root, "bundle-")
	if err != nil {
		return nil, err
	}
	b := &Bundle{dir: dir, pkg: pkg, config: c}
	f.first = cmp.Or(f.first, b)
	return b, nil
}

// FillBy modifies the go test command that lists the searches, so that it also writes its executables to the bundle.
func (b *Bundle) FillBy(goTest *exec.Cmd) {
	goTest.Args = append(goTest.Args, "-o", b.binary())
	goTest.Env = append(goTest.Env, prebuilt.EnvFill+"="+b.dir)
	if b.config.Kubernetes.Image == config.Default().Kubernetes.Image && os.Getenv("CGO_ENABLED") == "" {
		goTest.Env = append(goTest.Env, "CGO_ENABLED=0") // that image lacks this machine's C library
	}
}

func (b *Bundle) binary() string {
	return filepath.Join(b.dir, prebuilt.ProgramsName, filepath.Base(b.pkg)+".test")
}

// copyOf returns the bundle's path for a file of this machine. It keeps the whole path, so that relative paths
// between files work.
func (b *Bundle) copyOf(path string) string { return filepath.Join(b.dir, "files", path) }

// Complete adds the files that the executables read, and the further files or directories given.
func (b *Bundle) Complete(ctx context.Context, further []string) error {
	err := errors.Join(
		b.addFiles(ctx, further), b.addSources(),
		os.WriteFile(filepath.Join(b.dir, prebuilt.CodeName), []byte(shard.Fingerprint(goflags.Root(b.pkg))), 0o600))
	if err != nil {
		return fmt.Errorf("collect the files of %s for the pods: %w", b.pkg, err)
	}
	return nil
}

func (b *Bundle) addFiles(ctx context.Context, further []string) error {
	entries, err := b.list(append(b.inputs(), further...))
	if err != nil {
		return err
	}
	var size int64
	for _, e := range entries {
		if info, err := os.Stat(e.Source); err == nil && e.Mode.IsRegular() {
			size += info.Size()
		}
		if size > maxCopied {
			return fmt.Errorf("with %s they exceed %d MiB: put large files into the image", e.Source, maxCopied>>20)
		}
	}
	if err := os.MkdirAll(b.copyOf(b.pkg), 0o700); err != nil {
		return err
	}
	return nodefiles.Copy(ctx, b.copyOf(""), entries)
}

// list returns all entries at or below the paths. It adds the targets of symbolic links, and points the links at
// the targets' copies.
func (b *Bundle) list(paths []string) (entries []nodefiles.Entry, err error) {
	sources := make(map[string]string)
	for _, path := range paths {
		sources[path] = path
	}
	for listed := 0; listed < len(sources); {
		listed = len(sources)
		if entries, err = nodefiles.List(sources); err != nil {
			return nil, err
		}
		for i, e := range entries {
			if e.Link == "" {
				continue
			}
			if target, err := filepath.EvalSymlinks(e.Source); err == nil {
				sources[target], entries[i].Link = target, b.copyOf(target)
			}
		}
	}
	return entries, nil
}

// inputs returns the package's testdata, its configuration file, and the files that the configuration names,
// omitting those that do not exist.
func (b *Bundle) inputs() []string {
	paths := []string{filepath.Join(b.pkg, "testdata"), filepath.Join(goflags.Root(b.pkg), "go.mod"), b.config.File}
	for _, p := range b.config.Programs {
		paths = slices.AppendSeq(paths, maps.Values(p.Copy))
		for _, template := range p.Files {
			paths = append(paths, filepath.Join(filepath.Dir(b.config.File), template))
		}
		if len(p.Command) > 0 && filepath.IsAbs(p.Command[0]) {
			paths = append(paths, p.Command[0])
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool {
		_, err := os.Stat(path)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// addSources adds the text of every file that a stack trace can name, since a failure's identity includes its statement.
func (b *Bundle) addSources() error {
	var files []string
	err := filepath.WalkDir(b.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			files = append(files, sourcesOf(path)...)
		}
		return err
	})
	if err != nil {
		return err
	}
	slices.Sort(files)
	var sources []byte
	for _, file := range slices.Compact(files) {
		if lines := source.Lines(file); lines != nil {
			sources = prebuilt.AppendSource(sources, file, lines)
		}
	}
	return os.WriteFile(filepath.Join(b.dir, prebuilt.SourcesName), sources, 0o600)
}

// sourcesOf returns the Go files in the line table of an executable; nil for a file that has none.
func sourcesOf(path string) []string {
	f, err := elf.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	section := cmp.Or(f.Section(".gopclntab"), f.Section(".data.rel.ro.gopclntab"))
	if section == nil {
		return nil
	}
	data, err := section.Data()
	if err != nil {
		return nil
	}
	table, err := gosym.NewTable(nil, gosym.NewLineTable(data, 0))
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Collect(maps.Keys(table.Files)), func(file string) bool { return filepath.Ext(file) != ".go" })
}

// environment returns the variables that make the test binary use the bundle, and no directory of this machine.
func (b *Bundle) environment() []string {
	env := []string{
		prebuilt.EnvUse + "=" + b.dir, "DIST_CLUSTER_ENGINE=process",
		"XDG_CACHE_HOME=", "XDG_RUNTIME_DIR=", "GOTMPDIR=", "GITHUB_STEP_SUMMARY=",
	}
	if b.config.File != "" {
		env = append(env, "DIST_CONFIG="+b.copyOf(b.config.File))
	}
	return env
}
