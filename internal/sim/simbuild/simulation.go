package simbuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file builds the binary of simulated trials: a package's tests with an edited runtime, and with programs linked in.

// A Simulation describes such a binary.
type Simulation struct {
	Package    string // the import path of the tests
	Instrument []string
	MainModule bool // instrument the main module for the tests, and for each program that lacks the key instrument
	Programs   []*config.Program
	ConfigDir  string            // what their packages and all patterns are relative to
	Tool       map[string][]byte // the module of the -toolexec program with the edits
	Import     string            // the package that connects the tests to the simulator
	IsEmbedded bool              // let the tests call into embedded nodes, in all packages outside the standard library
	GODEBUG    string            // the default of the tests
	Debug      bool              // keep the debug information, which makes the linker much slower
}

// NotSimulable is the error for code or flags that need real processes.
type NotSimulable string

func (e NotSimulable) Error() string { return string(e) }

// BuildSimulation is like [Build]. Its error may also be a [NotSimulable].
func BuildSimulation(ctx context.Context, s Simulation, o gobuild.Options) (*gobuild.Executable, error) {
	if err := checkSimulable(o.Flags); err != nil {
		return nil, err
	}
	if strings.HasPrefix(s.Package, "command-line-arguments") {
		return nil, NotSimulable("go test was given a list of files, from which dist cannot rebuild the binary: give it a package")
	}
	b := &gobuild.Builder{Program: &config.Program{Name: path.Base(s.Package) + ".simulated.test", Package: s.Package}, Options: &o}
	b.Variant = &gobuild.Variant{Key: s.key(), Prepare: s.prepare}
	return b.OrPrebuilt(ctx, b.FromSource)
}

func checkSimulable(f gobuild.Flags) error {
	if f.Has("-race") && runtime.GOARCH != "amd64" {
		return NotSimulable("-race can be simulated only on amd64: run the test without it, and run go test -race too")
	}
	for _, flag := range []string{"-msan", "-asan", "-linkshared"} {
		if f.Has(flag) {
			return NotSimulable(flag + " cannot be simulated: run the test without it")
		}
	}
	return nil
}

// withDebugInfo returns flags with which the linker keeps the debug information, or else leaves it out unless the user wants it. The
// compiler would spend a tenth of its time on that. Both builds have [inliningFlags], so a debugger runs the code that has failed.
func withDebugInfo(args []string, keep bool) []string {
	if keep {
		return slices.Concat(inliningFlags(""), args, []string{"-ldflags=" + goflags.Value(args, "ldflags") + " -s=false -w=false"})
	}
	const noDWARF = "-dwarf=false"
	return slices.Concat([]string{"-ldflags=-s -w", "-gcflags=all=" + noDWARF}, inliningFlags(noDWARF), args)
}

func (s Simulation) key() []string {
	key := []string{gobuild.ModuleKey(s.Tool), gobuild.InstrumentKey(), firstTestFile, s.ConfigDir, fmt.Sprintf("%q %t %t %t", s.Instrument, s.MainModule, s.Debug, s.IsEmbedded)}
	for _, p := range s.Programs {
		key = append(key, fmt.Sprintf("%q %#v", p.Package, p.Instrument))
	}
	return key
}

// prepare implements gobuild.Variant.Prepare.
func (s Simulation) prepare(ctx context.Context, b *gobuild.Builder, env *gobuild.GoEnv, dir string) (inputs []string, err error) {
	b.Options.Flags.Args = goflags.Without(b.Options.Flags.Args, "buildmode")
	l := &linking{
		Additions: gobuild.Additions{Builder: b, Dir: dir, Overlay: make(goflags.Overlay)},
		env:       env, configDir: s.ConfigDir, mainModule: s.MainModule, godebug: s.GODEBUG, user: *b.Options,
	}
	if l.user.Flags.Args, err = b.WithOverlay(filepath.Join(dir, "user.json")); err != nil {
		return nil, err
	}
	maps.Copy(l.Overlay, b.Overlay)
	tests, _, err := l.survey(ctx, config.Program{Name: b.Program.Name, Package: s.Package, Instrument: s.Instrument})
	if err != nil {
		return nil, err
	}
	// The go command compiles a program against the package under test, with its test files, only if the tests import it.
	imports := []string{s.Import}
	for _, p := range s.Programs {
		importPath, err := l.addProgram(ctx, p, tests)
		if err != nil {
			return l.inputs, err
		}
		imports = append(imports, importPath)
	}
	if err := l.AddImports(tests, imports...); err != nil {
		return nil, err
	}
	if len(s.Programs) > 0 && len(tests.TestGoFiles) > 0 {
		first := fmt.Appendf(nil, firstTestFile, tests.Name, strings.TrimPrefix(fmt.Sprintf("%#v", []byte(strings.Join(tests.Imports, " "))), "[]byte"))
		if err := l.AddFile(filepath.Join(tests.Dir, "0-distsim_test.go"), first); err != nil {
			return nil, err
		}
	}
	b.Overlay = l.Overlay
	l.coverPrograms(tests)
	b.Options.Flags.Args = withDebugInfo(b.Options.Flags.Args, s.Debug)
	if err := editToolchain(ctx, b, env, s.Tool); err != nil {
		return l.inputs, err
	}
	if s.IsEmbedded {
		l.markForEmbedding(gobuild.ModuleKey(s.Tool))
	}
	if _, _, isRebuild := b.Kept(filepath.Dir(dir)); !isRebuild {
		compileOnce(ctx, b, gobuild.ModuleKey(s.Tool)+env.Version, s.Import)
	}
	return l.inputs, nil
}

// compileOnce fills Go's cache with a package that all simulations import, under a lock. Otherwise each test of a first go test ./...
// would compile the edited standard library at the same time. The build itself reports any error.
func compileOnce(ctx context.Context, b *gobuild.Builder, key, pkg string) {
	shared := &gobuild.Builder{Program: &config.Program{Name: "simulator", Package: key}, Go: b.Go, Options: &gobuild.Options{Root: b.Options.Root}}
	if _, unlock, err := shared.Lock(ctx); err == nil {
		defer unlock()
		b.Command(ctx, slices.Concat([]string{"build"}, goflags.Without(b.Options.Flags.Args, append([]string{"a"}, goflags.Coverage...)...), []string{pkg})...).Run()
	}
}

// coverPrograms extends -cover to what real builds of the programs would cover. go test still reports only the packages that it was
// asked for.
func (l *linking) coverPrograms(tests *gobuild.Package) {
	flags := &l.Builder.Options.Flags
	if goflags.IsOn(flags.Args, goflags.Coverage...) {
		patterns := append(l.covered, cmp.Or(goflags.Value(flags.Args, "coverpkg"), tests.Path()))
		flags.Args = append(flags.Args, "-coverpkg="+strings.Join(patterns, ","))
	}
}

// firstTestFile hides the test files of a package, and their imports, from the programs that import it. The edited runtime and linker
// know its names.
const firstTestFile = `package %s

import _ "unsafe"

var distsimImports = [...]byte%s

//go:linkname distsimLeave runtime.simLeaveTests
func distsimLeave(stage int) bool

var _ = distsimLeave(1)

func init() { distsimLeave(2) }
`

// A linking adds programs to the build of a test binary.
type linking struct {
	gobuild.Additions
	env        *gobuild.GoEnv
	configDir  string
	mainModule bool            // see Simulation
	godebug    string          // likewise
	user       gobuild.Options // as for a real build
	inputs     []string
	covered    []string          // see coverPrograms
	ofTests    []gobuild.Package // what the tests are built from
}

// optionalCgo matches the packages that either work without cgo or, like zstd, do not build then. Others may build, and then fail
// as if the system were broken, as mattn/go-sqlite3 does.
var optionalCgo = lazy.Regexp(`^github\.com/(cockroachdb/pebble|DataDog/zstd|antithesishq/antithesis-sdk-go)(/|$)`)

func checkCgo(p *gobuild.Package, f gobuild.Flags) error {
	switch {
	case len(p.CgoFiles) == 0:
	case f.Has("-race"): // which needs cgo itself
		return NotSimulable("package " + p.Path() + " uses cgo under -race, which cannot be simulated")
	case !optionalCgo().MatchString(p.Path()):
		return NotSimulable("package " + p.Path() + " uses cgo, which cannot be simulated: if it also works without, set CGO_ENABLED=0")
	}
	return nil
}

// survey lists a program, or the tests, as for a real build, and selects the same packages for sites. It returns the program's own
// package, and whether that is a main package that gets sites.
func (l *linking) survey(ctx context.Context, p config.Program) (own *gobuild.Package, instrumented bool, err error) {
	absolute := func(pattern string) string {
		if goflags.IsRelative(pattern) {
			return filepath.Join(l.configDir, pattern)
		}
		return pattern
	}
	p.Package, p.Instrument = absolute(p.Package), slices.Clone(p.Instrument)
	for i, pattern := range p.Instrument {
		p.Instrument[i] = absolute(pattern)
	}
	b := &gobuild.Builder{Program: &p, Options: &l.user, Go: l.Builder.Go}
	s, err := b.List(ctx, l.env)
	if err != nil {
		return nil, false, b.BuildError(gobuild.Stderr(err), err)
	}
	if l.inputs = append(l.inputs, s.Inputs...); s.Broken != nil {
		return nil, false, b.CompileError(gobuild.Lines([]byte(s.Broken.Error())), s.Broken)
	}
	for i, pkg := range s.Packages {
		if err := checkCgo(&pkg, l.user.Flags); err != nil {
			return nil, false, err
		}
		if own == nil && !pkg.DepOnly && (!b.IsTestBinary() || pkg.ImportPath == p.Package) {
			own = &s.Packages[i]
		}
	}
	if own == nil || own.Name != "main" && !b.IsTestBinary() {
		return nil, false, b.Refuse(p.Package + " is not package main: name the package of a command")
	}
	if b.IsTestBinary() {
		l.ofTests = s.Packages
	}
	selected, err := b.SelectPackages(s.Packages)
	if err != nil && !b.IsTestBinary() { // the patterns of [cluster] may be for the tests of other packages
		return nil, false, err
	}
	if !b.IsTestBinary() && goflags.Value(l.user.Flags.Args, "coverpkg") == "" {
		for _, pkg := range ofMainModule(s.Packages) {
			l.covered = append(l.covered, pkg.Path())
		}
	}
	var withSites []*gobuild.Package
	for _, pattern := range p.Instrument {
		withSites = append(withSites, selected[pattern]...)
	}
	if l.mainModule && p.Instrument == nil {
		withSites = ofMainModule(s.Packages)
	}
	for _, pkg := range withSites {
		if pkg == own && !b.IsTestBinary() {
			instrumented = true
		} else {
			l.Builder.Program.Instrument = append(l.Builder.Program.Instrument, pkg.Path())
		}
	}
	return own, instrumented, nil
}

// ofMainModule returns the packages of the main module, or of the modules of a workspace.
func ofMainModule(packages []gobuild.Package) (own []*gobuild.Package) {
	for i, p := range packages {
		if getsDefaultSites(&p) {
			own = append(own, &packages[i])
		}
	}
	return own
}

func getsDefaultSites(p *gobuild.Package) bool {
	return p.Module != nil && p.Module.Main && !p.IsDist()
}

// addProgram overlays a copy of a program's main package that can be imported, and returns its path.
func (l *linking) addProgram(ctx context.Context, p *config.Program, tests *gobuild.Package) (importPath string, err error) {
	main, instrumented, err := l.survey(ctx, *p)
	if err != nil {
		return "", err
	}
	if len(main.SFiles) > 0 {
		return "", NotSimulable("the main package of program " + p.Name + " has assembly files, which cannot be linked in: move them to another package")
	}
	if own := l.godebug; main.DefaultGODEBUG != own { // go list leaves out that of tests
		return "", NotSimulable(fmt.Sprintf("program %s has GODEBUG=%q and the tests have %q, but one binary has one default: give both the same //go:debug lines", p.Name, main.DefaultGODEBUG, own))
	}
	dir, importPath, err := l.place(support.LinkName(p), main, tests)
	if err != nil {
		return "", err
	}
	b := l.Builder
	source := func(name string) string {
		return cmp.Or(b.Overlay[filepath.Join(main.Dir, name)], filepath.Join(main.Dir, name))
	}
	for _, name := range main.EmbedFiles {
		l.Overlay[filepath.Join(dir, name)] = source(name)
	}
	for _, name := range main.GoFiles {
		text, err := os.ReadFile(source(name))
		if err != nil {
			return "", b.Fail("read the source of program "+p.Name, err)
		}
		if err := l.AddFile(filepath.Join(dir, name), importable(filepath.Join(main.Dir, name), text)); err != nil {
			return "", err
		}
	}
	markForEdits(b, importPath, "main", func(pattern string) bool { return b.Matches(pattern, main) })
	if main.IsLocal() && !main.IsVendored() { // toolexec looks for the original beside the copy
		l.covered = append(l.covered, importPath)
	}
	if instrumented {
		b.Program.Instrument = append(b.Program.Instrument, importPath)
	}
	return importPath, nil
}

// place returns the directory and the import path for the copy of a main package. That path is below the original's, so that the copy
// can import the same internal packages.
func (l *linking) place(name string, main, tests *gobuild.Package) (dir, importPath string, err error) {
	dir, importPath = filepath.Join(tests.Dir, name), path.Join(main.Path(), name)
	switch {
	case main.IsVendored(): // nothing can be added to a vendor directory
		return dir, path.Join(tests.Path(), name), nil
	case main.IsLocal():
		return filepath.Join(main.Dir, name), importPath, nil
	}
	// The go command allows no overlay in the module cache, so the copy is a module of its own.
	dir = filepath.Join(l.Dir, name+"-module")
	own := fmt.Appendf(nil, "module %s\ngo %s\n", importPath, cmp.Or(main.Module.GoVersion, "1.16"))
	text, err := os.ReadFile(cmp.Or(l.Overlay[tests.Module.GoMod], tests.Module.GoMod))
	if err = errors.Join(err, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "go.mod"), own, 0o600)); err != nil {
		return "", "", l.Builder.Fail("add "+main.Path()+" to the simulation", err)
	}
	if !bytes.Contains(text, []byte(importPath)) { // programs may share a package
		text = fmt.Appendf(text, "\nrequire %s v0.0.0\nreplace %[1]s => %q\n", importPath, dir)
	}
	return dir, importPath, l.AddFile(tests.Module.GoMod, text)
}

// packageClause matches a Go file up to the name of its package.
var packageClause = lazy.Regexp(`^(?:\s|//.*|/\*(?s:.*?)\*/)*package\s+`)

// importable renames the package of a main package's file, until toolexec restores it. Only a main package may set GODEBUG.
func importable(name string, text []byte) []byte {
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	header := packageClause().Find(text)
	return fmt.Appendf(nil, "//line %s:1:1\n%sdistsim_%s", name, bytes.ReplaceAll(header, []byte("//go:debug"), []byte("//")), text[len(header):])
}

// markForEdits has toolexec change a package. matches says whether a pattern of the user's -gcflags applies to it.
func markForEdits(b *gobuild.Builder, pkg, key string, matches func(pattern string) bool) {
	own := goflags.ForPackage(b.Options.Flags.Args, "gcflags", matches)
	b.Options.Flags.Args = append(b.Options.Flags.Args, "-gcflags="+pkg+"="+own+" -dist-simulate="+key)
}

// markForEmbedding has toolexec add the calls by which a method runs as the node that owns its receiver.
func (l *linking) markForEmbedding(key string) {
	b := l.Builder
	for _, p := range embeddable(l.ofTests) {
		own := goflags.ForPackage(b.Options.Flags.Args, "gcflags", func(pattern string) bool { return b.Matches(pattern, p) })
		b.Options.Flags.Args = append(b.Options.Flags.Args, "-gcflags="+p.Path()+"="+own+" -dist-embed="+key)
	}
}

// editToolchain builds toolexec and the linker, and adds the flags that use them.
func editToolchain(ctx context.Context, b *gobuild.Builder, env *gobuild.GoEnv, module map[string][]byte) error {
	if b.Options.Getenv("GOGC") == "" { // the compiler and the linker would spend a fifth of their time on collecting garbage
		b.Options.Env = append(slices.Clip(b.Options.Environ()), "GOGC=300")
	}
	tools, toolexec, err := b.BuildTool(ctx, env, "simulate", module, "./toolexec")
	if err != nil {
		return err
	}
	if err := checkEdits(ctx, b, tools.Options, toolexec); err != nil {
		return err
	}
	packages, err := exec.CommandContext(ctx, toolexec, "packages").Output()
	if err != nil { // it needs no input, so this is never a limit
		return b.Fail("run "+toolexec, err)
	}
	linkerArgs := []string{"-toolexec=" + goflags.Join([]string{toolexec, "-", "0"}), "-gcflags=cmd/...=-dwarf=false"}
	for line := range strings.Lines(string(packages)) {
		pkg, key, _ := strings.Cut(strings.TrimSpace(line), " ")
		if strings.HasPrefix(pkg, "cmd/") {
			linkerArgs = append(linkerArgs, "-gcflags="+pkg+"=-dwarf=false -dist-simulate="+key)
		} else {
			markForEdits(b, pkg, key, func(pattern string) bool { return pattern == "all" || pattern == pkg })
		}
	}
	_, linker, err := b.BuildTool(ctx, env, "link", module, append(linkerArgs, "cmd/link")...)
	if err != nil {
		return err
	}
	flags := &b.Options.Flags
	own := goflags.Split(goflags.Value(flags.Args, "toolexec"))
	flags.Args = append(goflags.Without(flags.Args, "toolexec", "pgo"),
		"-toolexec="+goflags.Join(append([]string{toolexec, linker, strconv.Itoa(len(own))}, own...)), "-pgo=off")
	selectSimulatedFiles(b)
	return nil
}

// checkEdits returns an error if an edit does not apply to the toolchain, before minutes are spent on compiling. It reads much of
// Go's source, so it remembers a pass in the directory of the tools. If the source changes after that, the build reports the same.
func checkEdits(ctx context.Context, b *gobuild.Builder, tools *gobuild.Options, toolexec string) error {
	args := []string{"check"}
	if b.Options.Flags.Has("-race") {
		args = append(args, "-race")
	}
	passed := filepath.Join(tools.Dir, fmt.Sprintf("checked-%.8x", sha256.Sum256(fmt.Append(nil, tools.Getenv("GOROOT"), args))))
	if _, err := os.Stat(passed); err == nil {
		return nil
	}
	check := exec.CommandContext(ctx, toolexec, args...)
	check.Env = tools.Environ()
	if out, err := check.CombinedOutput(); err != nil {
		return b.BuildError(gobuild.Lines(out), err)
	}
	os.WriteFile(passed, nil, 0o600) // only a cache
	return nil
}

// selectSimulatedFiles adds the flags by which a simulation has other files than a real build.
func selectSimulatedFiles(b *gobuild.Builder) {
	flags := &b.Options.Flags
	tags := append(strings.Fields(strings.ReplaceAll(goflags.Value(flags.Args, "tags"), ",", " ")), simulated.Tag)
	if flags.Has("-race") { // the detector needs cgo, but the standard library must not call C
		tags = append(tags, "netgo", "osusergo")
	} else {
		flags.Env = append(slices.Clip(flags.Env), "CGO_ENABLED=0")
	}
	flags.Args = append(goflags.Without(flags.Args, "tags"), "-tags="+strings.Join(tags, ","))
}
