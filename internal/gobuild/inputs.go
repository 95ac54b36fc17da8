package gobuild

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
	"github.com/distkit/dist/internal/sys/stamp"
)

// Sources are the files of a program that can change. Files of the standard library and of
// the module cache are not among them.
type Sources struct {
	Name   string    // of the package
	Inputs []string  // files, and the directories that they are in
	Seen   stamp.Set // what they looked like
	Env    string    // what the go command said of its environment

	vendored bool      // there are packages that Seen does not cover
	Packages []Package `json:"-"` // all but those of the standard library
	Broken   error     `json:"-"` // what the go command has said is wrong with one of them
}

const sourcesFile = "sources.json"

// readSources returns the sources of an earlier build.
func readSources(dir string) (s Sources) {
	text, err := os.ReadFile(filepath.Join(dir, sourcesFile))
	if err != nil || json.Unmarshal(text, &s) != nil {
		return Sources{}
	}
	return s
}

// note writes down the sources of a build that began at a given time. It does not do so if a
// source may have been edited since, as far as the clock of the file system can tell.
func (s *Sources) note(dir string, begin time.Time) {
	forget(dir)
	if s.vendored {
		return
	}
	if s.Seen = stamp.Take(s.Inputs, begin); s.Seen != nil {
		s.write(dir)
	}
}

// write has later builds find the sources. If that fails, the go command is asked again.
func (s *Sources) write(dir string) {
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

// A GoEnv is the environment of the go command.
type GoEnv struct {
	Text      string // all of it
	Mod, Work string // GOMOD, GOWORK
	modCache  string // GOMODCACHE

	root, Version string // of the toolchain
	GOOS, GOARCH  string
}

// Environment asks the go command for its environment. Some variables may be left out.
func (b *Builder) Environment(ctx context.Context, but ...string) (*GoEnv, error) {
	out, err := b.Command(ctx, "env", "-json").Output()
	var vars map[string]string
	if err == nil {
		err = json.Unmarshal(out, &vars)
	}
	if err != nil {
		return nil, err
	}
	modCache := vars["GOMODCACHE"]
	delete(vars, "GOGCCFLAGS") // derived from the others, and names a temporary directory
	delete(vars, "GOFLAGS")    // see ResolveFlags
	for _, name := range but {
		delete(vars, name)
	}
	text, err := json.Marshal(vars)
	return &GoEnv{string(text), vars["GOMOD"], vars["GOWORK"], modCache, vars["GOROOT"], vars["GOVERSION"], vars["GOOS"], vars["GOARCH"]}, err
}

// A Package is a package in the output of go list.
type Package struct {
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

// ListFields is the flag with which go list prints the fields of a [Package] that every build needs.
const ListFields = "-json=Dir,ImportPath,Name,Standard,DepOnly,Error,Module,Imports,TestGoFiles,DefaultGODEBUG," +
	"GoFiles,CgoFiles,CFiles,CXXFiles,MFiles,HFiles,FFiles,SFiles,SwigFiles,SwigCXXFiles,SysoFiles,EmbedFiles"

// List runs go list. If the program has errors, the result has everything that the go
// command could still find out.
func (b *Builder) List(ctx context.Context, env *GoEnv) (*Sources, error) {
	args := append([]string{"list", "-e", "-deps", ListFields}, ListArgs(b.Options.Flags.Args)...)
	if b.IsTestBinary() {
		args = append(args, "-test")
	}
	cmd := b.Command(ctx, append(args, "--", b.Program.Package)...)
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
	s := &Sources{Env: env.Text}
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p Package
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, err
		}
		if !p.DepOnly {
			s.Name = p.Name
		}
		if b.IsTestBinary() && p.ImportPath == b.Program.Package+".test" {
			continue // the go command writes its only file
		}
		if !p.Standard {
			s.Packages = append(s.Packages, p)
		}
		if p.Error != nil {
			s.Broken = errors.New(p.Error.Err)
		}
		if !p.IsLocal() {
			s.vendored = s.vendored || !p.Standard && p.IsVendored()
			continue
		}
		add(p.files()...)
		add(Existing(p.Dir, "default.pgo"))
		if m := p.Module; m != nil {
			gomod, dir := m.GoMod, m.Dir
			if m.Replace != nil {
				gomod, dir = m.Replace.GoMod, m.Replace.Dir
			}
			add(gomod, Existing(dir, "go.sum"), Existing(dir, filepath.Join("vendor", "modules.txt")))
		}
	}
	if dir := filepath.Dir(env.Mod); filepath.IsAbs(env.Mod) && env.Mod != os.DevNull {
		add(env.Mod, Existing(dir, "go.sum"), Existing(dir, filepath.Join("vendor", "modules.txt")))
	}
	if file := goflags.Value(b.Options.Flags.Args, "modfile"); file != "" {
		sum := strings.TrimSuffix(filepath.Base(file), ".mod") + ".sum"
		add(file, Existing(filepath.Dir(file), sum))
	}
	if dir := filepath.Dir(env.Work); filepath.IsAbs(env.Work) {
		add(env.Work, Existing(dir, "go.work.sum"), Existing(dir, filepath.Join("vendor", "modules.txt")))
	}
	delete(files, "")
	for name := range files {
		s.Inputs = append(s.Inputs, name)
	}
	slices.Sort(s.Inputs)
	return s, nil
}

// ListArgs returns the flags of go build that decide which files are built. go list does not
// know the other flags, or would compile because of them.
func ListArgs(args []string) []string {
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

// Existing returns the path of a file in dir, or "" if there is no such file.
func Existing(dir, name string) string {
	if dir == "" {
		return ""
	}
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	return path
}

// IsLocal reports whether somebody may edit the package: it is not in the standard library, in
// the module cache or in a vendor directory.
func (p *Package) IsLocal() bool {
	switch {
	case p.Standard || p.Dir == "":
		return false
	case p.Module == nil: // GOPATH
		return !p.IsVendored()
	case p.Module.Replace != nil:
		return p.Module.Replace.Version == "" && !p.IsVendored()
	}
	return p.Module.Main
}

// IsVendored reports whether the package is in a vendor directory.
func (p *Package) IsVendored() bool { return strings.Contains(filepath.ToSlash(p.Dir), "/vendor/") }

// SourceFiles returns the names of the files from which the package is built, as go list has them.
func (p *Package) SourceFiles() []string {
	return slices.Concat(p.GoFiles, p.CgoFiles, p.CFiles, p.CXXFiles, p.MFiles, p.HFiles, p.FFiles, p.SFiles, p.SwigFiles, p.SwigCXXFiles, p.SysoFiles, p.EmbedFiles)
}

// files returns the files from which the package is built, and its directory, which changes
// with every file that is added. If the package has errors, the go command may leave files
// out, so files returns all files in the directory.
func (p *Package) files() []string {
	names := []string{p.Dir}
	for _, name := range p.SourceFiles() {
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
