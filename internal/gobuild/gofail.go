package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/runtime/diagnostics"
)

const (
	gofail        = "go.etcd.io/gofail"
	gofailVersion = "@v0.2.0"
	gofailRuntime = gofail + "/runtime" // the package that gofail's generated code imports
	gofailComment = "// gofail:"
)

// gofailDir is the directory, in the module that a program is built in, where the go command finds gofail's runtime. So the
// module need not require gofail, and the runtime always has the matching version.
const gofailDir = "dist_gofail"

// A gofailBuild makes the go command compile a program as if gofail had enabled the failpoint comments in the source files,
// without modifying those files.
type gofailBuild struct {
	*Builder
	env     *GoEnv
	source  string          // gofail's directory in the module cache
	dir     string          // for all files that the build writes
	overlay goflags.Overlay // the user's overlay, plus the rewritten files
}

// switchOn runs gofail on the packages that a program is linked from. It returns flags for go build. The files that the flags
// name are below dir.
func (b *Builder) switchOn(ctx context.Context, packages []Package, dir string) (flags []string, err error) {
	env, err := b.Environment(ctx)
	if err != nil {
		return nil, b.failpointsError(Stderr(err), err)
	}
	g := &gofailBuild{Builder: b, env: env, dir: dir, overlay: maps.Clone(b.Overlay)}
	all, err := g.rewrite(ctx, packages)
	if err != nil {
		return nil, err
	}
	runtime, err := g.runtime(ctx, packages)
	if err != nil {
		return nil, err
	}
	err = declare(all, runtime)
	if err == nil {
		err = g.replace(ctx, all)
	}
	file := filepath.Join(dir, "overlay.json")
	if err == nil {
		err = g.overlay.Write(file)
	}
	if err != nil {
		return nil, b.Fail("write the failpoints of program "+b.Program.Name, err)
	}
	// The coverage tool reads the original files, so the failpoints would be lost.
	return []string{"-overlay=" + file, "-cover=false"}, nil
}

// A marked package has gofail comments.
type marked struct {
	*Package
	dir      string            // holds its files as gofail has rewritten them
	declares map[string]string // the text of each file in dir that declares failpoints, by path
	names    []string          // of the failpoints
}

// rewrite runs gofail on copies of all files that have gofail comments.
func (g *gofailBuild) rewrite(ctx context.Context, packages []Package) (all []*marked, err error) {
	var dirs []string
	for i := range packages {
		// gofail uses the directory's name as the package's name.
		m := &marked{Package: &packages[i], dir: filepath.Join(g.dir, "files", strconv.Itoa(i), packages[i].Name)}
		copied, err := m.copyMarked(g.overlay)
		if err != nil {
			return nil, g.Fail("copy the sources of program "+g.Program.Name, err)
		}
		if copied {
			all, dirs = append(all, m), append(dirs, m.dir)
		}
	}
	if len(all) > 0 {
		if err := g.enable(ctx, dirs); err != nil {
			return nil, err
		}
	}
	found := false
	for _, m := range all {
		if err := m.read(); err != nil {
			return nil, g.Fail("read the failpoints of program "+g.Program.Name, err)
		}
		found = found || len(m.names) > 0
	}
	if !found {
		return nil, g.failpointsError(nil, fmt.Errorf("no package that is linked into the program has a comment such as %s var beforeSave struct{}", gofailComment))
	}
	return all, nil
}

// enable runs gofail. go run with a version would ask for newer versions each time, and fail without a network.
func (g *gofailBuild) enable(ctx context.Context, dirs []string) error {
	out, err := g.in(g.dir, "", "off", "").Command(ctx, "mod", "download", "-modfile=", "-json", gofail+gofailVersion).Output()
	var module struct{ Dir, Error string }
	json.Unmarshal(out, &module)
	if module.Dir == "" {
		return g.failpointsError(append(Stderr(err), Lines([]byte(module.Error))...), cmp.Or(err, errors.New("go mod download names no directory")))
	}
	g.source = module.Dir
	args := append([]string{"run", "-mod=readonly", "-modfile=", ".", "enable"}, dirs...)
	if out, err := g.in(g.source, "", "off", "").Command(ctx, args...).CombinedOutput(); err != nil {
		return g.failpointsError(Lines(out), err)
	}
	return nil
}

// copyMarked copies the files that have gofail comments.
func (m *marked) copyMarked(overlay goflags.Overlay) (copied bool, err error) {
	for _, name := range slices.Concat(m.GoFiles, m.CgoFiles) {
		if !filepath.IsAbs(name) {
			name = filepath.Join(m.Dir, name)
		}
		text, err := os.ReadFile(overlay.Actual(name))
		if err != nil || !hasComment(text) {
			continue // the go command says what is wrong with the file
		}
		// Compiler errors and the stacks of panics should name the original file.
		text = append(fmt.Appendf(nil, "//line %s:1:1\n", name), text...)
		if err = os.MkdirAll(m.dir, 0o700); err == nil {
			err = os.WriteFile(filepath.Join(m.dir, filepath.Base(name)), text, 0o600)
		}
		if err != nil {
			return false, err
		}
		copied = true
	}
	return copied, nil
}

// hasComment reports whether there is a line that gofail would rewrite.
func hasComment(text []byte) bool {
	for line := range bytes.Lines(text) {
		if bytes.HasPrefix(bytes.TrimSpace(line), []byte(gofailComment)) {
			return true
		}
	}
	return false
}

// call returns the expression that declares a failpoint: NewFailpoint("beforeSave").
func call(name string) string { return fmt.Sprintf("NewFailpoint(%q)", name) }

// read finds the failpoints that gofail has declared.
func (m *marked) read() error {
	files, err := filepath.Glob(filepath.Join(glob(m.dir), "*.fail.go"))
	m.declares = make(map[string]string)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		m.declares[file] = string(text)
		for line := range strings.Lines(string(text)) {
			if _, rest, ok := strings.Cut(line, `NewFailpoint("`); ok {
				name, _, _ := strings.Cut(rest, `"`)
				m.names = append(m.names, name)
			}
		}
	}
	return err
}

// declare makes the declarations import gofail's runtime from the path runtime. A name that several packages use gets its
// package's path as a prefix: otherwise the runtime would panic.
func declare(all []*marked, runtime string) error {
	count := make(map[string]int)
	for _, m := range all {
		for _, name := range m.names {
			count[name]++
		}
	}
	for _, m := range all {
		for file, text := range m.declares {
			text = strings.Replace(text, strconv.Quote(gofailRuntime), strconv.Quote(runtime), 1)
			for _, name := range m.names {
				if count[name] > 1 {
					text = strings.Replace(text, call(name), call(m.ImportPath+"/"+name), 1)
				}
			}
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// runtime returns the path by which the program imports gofail's runtime. A program that already imports the runtime must not get
// a second copy: both would listen at the same address.
func (g *gofailBuild) runtime(ctx context.Context, packages []Package) (path string, err error) {
	if i := slices.IndexFunc(packages, func(p Package) bool { return p.ImportPath == gofailRuntime }); i >= 0 {
		if m := packages[i].Module; m != nil && strings.HasPrefix(m.Version, "v0.0.0-") {
			return "", g.failpointsError(nil, fmt.Errorf("the program imports %s of %s, which is too old: go get %s", gofailRuntime, m.Version, gofail+gofailVersion))
		}
		return gofailRuntime, nil
	}
	out, err := g.Command(ctx, append([]string{"list", "-m", "-f={{.Path}}\t{{.Dir}}"}, ListArgs(g.Options.Flags.Args)...)...).Output()
	if err != nil {
		return "", g.failpointsError(Stderr(err), err)
	}
	first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n") // a workspace has several modules
	path, root, _ := strings.Cut(first, "\t")
	files, err := filepath.Glob(filepath.Join(glob(g.source), "runtime", "*.go"))
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			patched := filepath.Join(g.dir, "runtime-"+filepath.Base(file))
			g.overlay[filepath.Join(root, gofailDir, filepath.Base(file))] = patched
			err = cmp.Or(err, patchRuntime(file, patched))
		}
	}
	return path + "/" + gofailDir, err
}

// SafeCount is where the patched runtime serves its counter, in place of /count.
const SafeCount = "/hits"

// patchRuntime copies a file of gofail's runtime, of gofailVersion, with changes: its counter can
// be read without a data race, and the first hit is printed unless GOFAIL_FAILPOINTS has set the terms.
func patchRuntime(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	changes := map[string][]string{
		"terms.go": {
			`"sync"`, `"sync"; "sync/atomic"`,
			"counter int", "counter int32",
			"t.counter++", fmt.Sprintf("if atomic.AddInt32(&t.counter, 1) == 1 && t.desc != `off` && t.desc != envTerms[t.fpath] { fmt.Fprintln(os.Stderr, %q+t.fpath) }", fault.ReachedMark),
		},
		"failpoint.go": {`"sync"`, `"sync"; "sync/atomic"`, "t.counter", "int(atomic.LoadInt32(&t.counter))"},
		"http.go":      {"/count", SafeCount},
	}[filepath.Base(from)]
	return os.WriteFile(to, []byte(strings.NewReplacer(changes...).Replace(string(text))), 0o600)
}

// replace makes the go command see the rewritten files instead of the originals. The go command refuses an overlay for files in
// the module cache, so their module is copied, and the copy replaces the module.
func (g *gofailBuild) replace(ctx context.Context, all []*marked) error {
	copies := make(map[string]string) // of modules, by their directories
	var edits []string
	for _, m := range all {
		dir := m.Dir
		if within(g.env.modCache, dir) {
			root := m.root()
			if copies[root] == "" {
				copies[root] = filepath.Join(g.dir, "modules", strconv.Itoa(len(copies)))
				if err := m.copyModule(copies[root]); err != nil {
					return err
				}
				edits = append(edits, "-replace="+m.Module.Path+"@"+m.Module.Version+"="+copies[root])
			}
			dir = filepath.Join(copies[root], strings.TrimPrefix(dir, root))
		}
		entries, err := os.ReadDir(m.dir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			g.overlay[filepath.Join(dir, e.Name())] = filepath.Join(m.dir, e.Name())
		}
	}
	if edits == nil {
		return nil
	}
	kind, file := "mod", g.env.Mod
	if other := goflags.Value(g.Options.Flags.Args, "modfile"); other != "" {
		file = other
	}
	if filepath.IsAbs(g.env.Work) {
		kind, file = "work", g.env.Work
	}
	text, err := g.Command(ctx, slices.Concat([]string{kind, "edit", "-print"}, edits, []string{g.overlay.Actual(file)})...).Output()
	if err != nil {
		return errors.Join(err, errors.New(strings.Join(Stderr(err), "\n")))
	}
	g.overlay[file] = filepath.Join(g.dir, "go."+kind)
	return os.WriteFile(g.overlay[file], text, 0o600)
}

// root is the directory of the package's module.
func (p *Package) root() string {
	if p.Module.Replace != nil {
		return p.Module.Replace.Dir
	}
	return p.Module.Dir
}

// copyModule copies the package's module. A module that predates Go modules has no go.mod, so the copy gets one.
func (p *Package) copyModule(to string) error {
	if err := os.CopyFS(to, os.DirFS(p.root())); err != nil {
		return err
	}
	if Existing(to, "go.mod") != "" {
		return nil
	}
	return os.WriteFile(filepath.Join(to, "go.mod"), []byte("module "+p.Module.Path+"\n"), 0o600)
}

// failpointsError is like BuildError, for a problem that keeps a program from having failpoints.
func (b *Builder) failpointsError(said []string, err error) error {
	err = b.BuildError(said, err)
	if e, ok := errors.AsType[*engine.Error](err); ok && e.Code == diagnostics.ProgramBuild {
		e.Code = diagnostics.ProgramFailpoints
	}
	return err
}
