package program

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/stamp"
)

// Uncached is an input that keeps Go's test cache from ever answering, for tests that depend on
// something other than files, such as a daemon.
const Uncached = inputs.Unknown

// Touch looks at each input of an executable. If that happens in the test process inside
// m.Run, Go's test cache notes them, and runs the tests again when one of them has changed.
func Touch(list []string) { inputs.Touch(list...) }

// TestedModule is the root of the module whose tests this process runs, by the name
// that the go command has for it; "" if there is none.
var TestedModule = inputs.Module

// sources are the files of a program that can change. Files of the standard library and of
// the module cache are not among them.
type sources struct {
	Name   string    // of the package
	Inputs []string  // files, and the directories that they are in
	Seen   stamp.Set // what they looked like
	Env    string    // what the go command said of its environment

	vendored bool     // there are packages that Seen does not cover
	packages []listed // all but those of the standard library
	broken   error    // what the go command has said is wrong with one of them
}

const sourcesFile = "sources.json"

// readSources returns the sources of an earlier build.
func readSources(dir string) (s sources) {
	text, err := os.ReadFile(filepath.Join(dir, sourcesFile))
	if err != nil || json.Unmarshal(text, &s) != nil {
		return sources{}
	}
	return s
}

// note writes down the sources of a build that began at a given time. It does not do so if a
// source may have been edited since, as far as the clock of the file system can tell.
func (s *sources) note(dir string, begin time.Time) {
	forget(dir)
	if s.vendored {
		return
	}
	if s.Seen = stamp.Take(s.Inputs, begin); s.Seen != nil {
		s.write(dir)
	}
}

// write has later builds find the sources. If that fails, the go command is asked again.
func (s *sources) write(dir string) {
	if text, err := json.Marshal(s); err == nil {
		os.WriteFile(filepath.Join(dir, sourcesFile), text, 0o600)
	}
}

// forget removes what write has written.
func forget(dir string) error {
	err := os.Remove(filepath.Join(dir, sourcesFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// A goEnv is the environment of the go command.
type goEnv struct {
	text      string // all of it
	mod, work string // GOMOD, GOWORK
	modCache  string // GOMODCACHE

	root, version string // of the toolchain
	goos, goarch  string
}

// environment asks the go command for its environment. Some variables may be left out.
func (b *build) environment(ctx context.Context, but ...string) (*goEnv, error) {
	out, err := b.command(ctx, "env", "-json").Output()
	var vars map[string]string
	if err == nil {
		err = json.Unmarshal(out, &vars)
	}
	if err != nil {
		return nil, err
	}
	modCache := vars["GOMODCACHE"]
	delete(vars, "GOGCCFLAGS") // derived from the others, and names a temporary directory
	delete(vars, "GOFLAGS")    // see resolveFlags
	for _, name := range but {
		delete(vars, name)
	}
	text, err := json.Marshal(vars)
	return &goEnv{string(text), vars["GOMOD"], vars["GOWORK"], modCache, vars["GOROOT"], vars["GOVERSION"], vars["GOOS"], vars["GOARCH"]}, err
}

// A listed is a package in the output of go list.
type listed struct {
	Dir        string
	ImportPath string
	Name       string
	Standard   bool
	DepOnly    bool
	Error      *struct{ Err string }
	Module     *struct {
		Path      string
		Version   string
		Main      bool
		Dir       string
		GoMod     string
		GoVersion string
		Replace   *struct{ Version, Dir, GoMod string }
	}
	GoFiles, CgoFiles, CFiles, CXXFiles, MFiles, HFiles, FFiles, SFiles, SwigFiles, SwigCXXFiles, SysoFiles, EmbedFiles []string

	Imports, TestGoFiles []string
	DefaultGODEBUG       string

	IgnoredGoFiles, IgnoredOtherFiles []string

	Match   []string // the patterns of the command line that match it
	ForTest string
}

const listFields = "-json=Dir,ImportPath,Name,Standard,DepOnly,Error,Module,Imports,TestGoFiles,DefaultGODEBUG," +
	"GoFiles,CgoFiles,CFiles,CXXFiles,MFiles,HFiles,FFiles,SFiles,SwigFiles,SwigCXXFiles,SysoFiles,EmbedFiles"

// list runs go list. If the program has errors, the result has everything that the go
// command could still find out.
func (b *build) list(ctx context.Context, env *goEnv) (*sources, error) {
	args := append([]string{"list", "-e", "-deps", listFields}, listArgs(b.o.Flags.Args)...)
	if b.isTestBinary() {
		args = append(args, "-test")
	}
	cmd := b.command(ctx, append(args, "--", b.p.Package)...)
	out, err := cmd.Output()
	if err != nil {
		return nil, forkexec.Explain(err, 3)
	}
	files := map[string]bool{}
	add := func(names ...string) {
		for _, name := range names {
			files[name] = true
		}
	}
	s := &sources{Env: env.text}
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if !p.DepOnly {
			s.Name = p.Name
		}
		if b.isTestBinary() && p.ImportPath == b.p.Package+".test" {
			continue // the go command writes its only file
		}
		if !p.Standard {
			s.packages = append(s.packages, p)
		}
		if p.Error != nil {
			s.broken = errors.New(p.Error.Err)
		}
		if !p.local() {
			s.vendored = s.vendored || !p.Standard && p.vendored()
			continue
		}
		add(p.files()...)
		add(existing(p.Dir, "default.pgo"))
		if m := p.Module; m != nil {
			gomod, dir := m.GoMod, m.Dir
			if m.Replace != nil {
				gomod, dir = m.Replace.GoMod, m.Replace.Dir
			}
			add(gomod, existing(dir, "go.sum"), existing(dir, filepath.Join("vendor", "modules.txt")))
		}
	}
	if dir := filepath.Dir(env.mod); filepath.IsAbs(env.mod) && env.mod != os.DevNull {
		add(env.mod, existing(dir, "go.sum"), existing(dir, filepath.Join("vendor", "modules.txt")))
	}
	if file := goflags.Value(b.o.Flags.Args, "modfile"); file != "" {
		sum := strings.TrimSuffix(filepath.Base(file), ".mod") + ".sum"
		add(file, existing(filepath.Dir(file), sum))
	}
	if dir := filepath.Dir(env.work); filepath.IsAbs(env.work) {
		add(env.work, existing(dir, "go.work.sum"), existing(dir, filepath.Join("vendor", "modules.txt")))
	}
	delete(files, "")
	for name := range files {
		s.Inputs = append(s.Inputs, name)
	}
	slices.Sort(s.Inputs)
	return s, nil
}

// listArgs returns the flags of go build that decide which files are built. go list does not
// know the other flags, or would compile because of them.
func listArgs(args []string) []string {
	var list []string
	for _, arg := range args {
		name, _, _ := strings.Cut(arg, "=")
		switch name {
		case "-race", "-msan", "-asan", "-tags", "-mod", "-modfile", "-overlay", "-compiler":
			list = append(list, arg)
		}
	}
	return list
}

func existing(dir, name string) string {
	if dir == "" {
		return ""
	}
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// local reports whether somebody may edit the package: it is not in the standard library, in
// the module cache or in a vendor directory.
func (p *listed) local() bool {
	switch {
	case p.Standard || p.Dir == "":
		return false
	case p.Module == nil: // GOPATH
		return !p.vendored()
	case p.Module.Replace != nil:
		return p.Module.Replace.Version == "" && !p.vendored()
	}
	return p.Module.Main
}

func (p *listed) vendored() bool { return strings.Contains(filepath.ToSlash(p.Dir), "/vendor/") }

// sourceFiles returns the names of the files from which the package is built, as go list has them.
func (p *listed) sourceFiles() []string {
	return slices.Concat(p.GoFiles, p.CgoFiles, p.CFiles, p.CXXFiles, p.MFiles, p.HFiles, p.FFiles, p.SFiles, p.SwigFiles, p.SwigCXXFiles, p.SysoFiles, p.EmbedFiles)
}

// files returns the files from which the package is built, and its directory, which changes
// with every file that is added. If the package has errors, the go command may leave files
// out, so files returns all files in the directory.
func (p *listed) files() []string {
	names := []string{p.Dir}
	for _, name := range p.sourceFiles() {
		if !filepath.IsAbs(name) {
			name = filepath.Join(p.Dir, name)
		}
		names = append(names, name)
	}
	for _, name := range p.EmbedFiles { // a directory can be embedded as a whole
		for dir := filepath.Dir(name); dir != "." && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
			names = append(names, filepath.Join(p.Dir, dir))
		}
	}
	if p.Error != nil {
		entries, _ := os.ReadDir(p.Dir)
		for _, e := range entries {
			if e.Type().IsRegular() {
				names = append(names, filepath.Join(p.Dir, e.Name()))
			}
		}
	}
	return names
}
