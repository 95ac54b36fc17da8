package gobuild

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/sys/forkexec"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/text/progress"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Options are the other arguments of Build.
type Options struct {
	Dir   string                 // of distributed.toml: what packages are relative to, and whose module they are built in
	Env   []string               // of the go command, and what PATH is taken from; nil: os.Environ()
	Flags Flags                  // for the go command
	Root  func() (string, error) // a directory to build in where the user's cache cannot be written: engine.Engine.Root

	// With are further modules, "example.com/mod@v1.2.3", which a package with a version is to be
	// built with where it requires less. "example.com/mod=example.com/fork@v1.2.3" replaces a
	// module, whichever version is required.
	With []string
}

// Environ returns the environment of the go command. Appending to it leaves Env alone.
func (o *Options) Environ() []string {
	env := o.Env
	if env == nil {
		env = os.Environ()
	}
	return env[:len(env):len(env)]
}

// Getenv returns a variable of that environment.
func (o *Options) Getenv(name string) string { return value(o.Environ(), name) }

// An Executable is a program that can be started.
type Executable struct {
	Path   string   // absolute
	Key    string   // tells whether two are the same: changes with the file's contents
	Inputs []string // absolute paths, and variables as "$NAME", whose change must run the tests again; see inputs.Touch
}

// Build returns the executable of a program: the result of go build for its package,
// or the file of its command. Many processes may call Build for the same package at once:
// one of them builds, and the go command does nothing if nothing has changed.
//
// The error is an *engine.Error, unless ctx ended. If a build fails, the Executable is still
// not nil. It then has only the Inputs that are known, because the next test run depends on
// them.
func Build(ctx context.Context, p *config.Program, o Options) (*Executable, error) {
	if p.Package == "" {
		return find(p, &o)
	}
	b := &Builder{Program: p, Options: &o, shared: true}
	return b.OrPrebuilt(ctx, b.FromSource)
}

// FromSource builds the package with the go command.
func (b *Builder) FromSource(ctx context.Context) (*Executable, error) {
	var err error
	if b.Go, err = LookPath("go", b.Options.Dir, b.Options.Environ()); err != nil {
		return &Executable{}, b.BuildError([]string{"the go command is not in PATH"}, err)
	}
	ctx, stop := progress.Show(ctx, "building program "+b.Program.Name, progress.Stderr)
	defer stop()
	run := b.run
	if _, version := b.Program.Source(); version != "" {
		run = b.runVersion
	}
	x := &Executable{}
	err = b.ResolveFlags(ctx)
	ofFlags := b.flagInputs() // before a Variant adds flags, which follow from the other inputs
	if err == nil {
		x, err = run(ctx)
	}
	if x != nil {
		x.Inputs = slices.Concat(x.Inputs, ofFlags)
	}
	if err != nil && ctx.Err() != nil {
		return x, ctx.Err()
	}
	return x, err
}

// find is Build for a command.
func find(p *config.Program, o *Options) (*Executable, error) {
	path, err := LookPath(p.Command[0], o.Dir, WithSearchPath(o.Environ(), p.Path))
	var info fs.FileInfo
	if err == nil {
		info, err = os.Stat(path)
	}
	if err != nil {
		var details []string
		if strings.Contains(p.Command[0], "@") {
			details = append(details, "a command has no version: `package` takes one")
		}
		if p.Install != "" {
			details = append(details, "to install it: "+p.Install)
		}
		return nil, &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseExec, Op: "find the command of program " + p.Name, Name: p.Name, Path: path, Err: err, Details: details,
		}}
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%d\n%d", path, info.Size(), info.ModTime().UnixNano()))
	return &Executable{Path: path, Key: hex.EncodeToString(sum[:16]), Inputs: []string{path}}, nil
}

// LookPath is exec.LookPath with the PATH of another environment. A path with a
// slash is relative to dir. The path is worth telling even if there is an error.
func LookPath(name, dir string, env []string) (string, error) {
	if filepath.Base(name) != name {
		if !filepath.IsAbs(name) {
			name = filepath.Join(dir, name)
		}
		found, err := exec.LookPath(name)
		if err != nil {
			return name, unwrap(err)
		}
		return found, nil
	}
	denied := ""
	for _, d := range filepath.SplitList(value(env, "PATH")) {
		if !filepath.IsAbs(d) {
			continue // the working directory is whose it happens to be
		}
		found, err := exec.LookPath(filepath.Join(d, name))
		switch {
		case err == nil:
			return found, nil
		case errors.Is(err, fs.ErrPermission) && denied == "":
			// If the directory cannot be searched, nothing is known about the file.
			if _, err := os.Stat(filepath.Join(d, name)); err == nil {
				denied = filepath.Join(d, name)
			}
		}
	}
	if denied != "" {
		return denied, fs.ErrPermission
	}
	return name, exec.ErrNotFound
}

// unwrap returns the error of the system, without the name of the file.
func unwrap(err error) error {
	if errors.Is(err, syscall.EISDIR) {
		return fs.ErrPermission
	}
	if e, ok := errors.AsType[*exec.Error](err); ok {
		return e.Err
	}
	return err
}

// value returns the value of a variable. If the variable is there twice, the last one counts.
func value(env []string, name string) string {
	for _, kv := range slices.Backward(env) {
		k, v, _ := strings.Cut(kv, "=")
		if k == name || runtime.GOOS == "windows" && strings.EqualFold(k, name) {
			return v
		}
	}
	return ""
}

// A Builder is one build of a package. Other packages use it for builds that differ from those of [Build].
type Builder struct {
	Program *config.Program
	Options *Options
	Go      string // the go command

	Overlay goflags.Overlay // the user's
	Variant *Variant        // nil for an ordinary build

	// Toolchain stands for all that decides the archives of a carried module, apart from the flags. With "", only the go command can
	// tell that they are up to date.
	Toolchain string

	shared bool // programs that differ only in their names use one build
}

// A Variant changes a build just before the go command runs. The result is cached like any other.
type Variant struct {
	Key []string // stands for the changes
	// Prepare changes the flags, the overlay and the patterns of instrument. It may write to dir, and returns the files that it has read.
	Prepare func(ctx context.Context, b *Builder, env *GoEnv, dir string) (inputs []string, err error)
}

// Fail returns the *engine.Error of a step of the build that the go command has no part in.
func (b *Builder) Fail(op string, err error) error {
	return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: op, Name: b.Program.Name, Err: err}}
}

func (b *Builder) run(ctx context.Context) (*Executable, error) {
	dir, unlock, err := b.Lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	env, err := b.Environment(ctx)
	if err != nil {
		return &Executable{}, b.BuildError(Stderr(err), err)
	}
	env.Text += b.FlagState()
	b.expire(dir)
	// For a program of a thousand packages, the go command takes a second to find out
	// that there is nothing to do.
	if s := readSources(dir); s.Env == env.Text && s.Seen.Unchanged() {
		if path, key, ok := b.Kept(dir); ok {
			return &Executable{Path: path, Key: key, Inputs: s.Inputs}, nil
		}
	}

	begin := time.Now()
	x := &Executable{}
	compile := b.compile
	if b.Variant != nil {
		compile = b.compileVariant
	}
	s, err := compile(ctx, env, outputOf(dir))
	if s != nil {
		x.Inputs = s.Inputs
	}
	if err != nil {
		return x, err
	}
	if x.Path, x.Key, err = b.keep(dir); err != nil {
		return x, b.Fail("keep the executable of program "+b.Program.Name, err)
	}
	s.note(dir, begin)
	return x, nil
}

func (b *Builder) compileVariant(ctx context.Context, env *GoEnv, output string) (*Sources, error) {
	dir := filepath.Join(filepath.Dir(output), sourceDir+"-variant")
	defer os.RemoveAll(dir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, b.Fail("create a directory for the sources of program "+b.Program.Name, err)
	}
	inputs, err := b.Variant.Prepare(ctx, b, env, dir)
	if err != nil {
		return nil, err
	}
	s, err := b.compile(ctx, env, output)
	if s != nil {
		isOverlaid := func(name string) bool { return Existing(name, "") == "" }
		s.Inputs = slices.Compact(slices.Sorted(slices.Values(append(slices.DeleteFunc(s.Inputs, isOverlaid), inputs...))))
	}
	return s, err
}

// WithOverlay writes the overlay to a file, if there is one, and returns the flags with it.
func (b *Builder) WithOverlay(file string) ([]string, error) {
	args := slices.Clip(b.Options.Flags.Args)
	if len(b.Overlay) == 0 {
		return args, nil
	}
	if err := b.Overlay.Write(file); err != nil {
		return nil, b.Fail("write the overlay of program "+b.Program.Name, err)
	}
	return append(args, "-overlay="+file), nil
}

// compile builds the program and lists its sources, which it returns as far as they are
// known even if there is an error.
func (b *Builder) compile(ctx context.Context, env *GoEnv, output string) (*Sources, error) {
	withOverlay, err := b.WithOverlay(filepath.Join(filepath.Dir(output), "overlay.json"))
	if err != nil {
		return nil, err
	}
	b.Options.Flags.Args = withOverlay
	type listing struct {
		*Sources
		err error
	}
	listed := make(chan listing, 1)
	go func() {
		s, err := b.List(ctx, env)
		listed <- listing{s, err}
	}()
	args := []string{"build"}
	if b.IsTestBinary() {
		args = []string{"test", "-c", "-vet=off"}
	}
	flags := slices.Concat(b.Options.Flags.Args, b.CoverFlags())
	var l listing
	var selected Instrumentation
	rewrites := b.Program.Failpoints || len(b.Program.Instrument) > 0
	if rewrites { // what to build has to be known first
		l = <-listed
		if l.err == nil && l.Broken == nil { // otherwise go build says what is wrong
			dir := filepath.Join(filepath.Dir(output), sourceDir+"-rewritten")
			os.RemoveAll(dir) // of a build that was killed
			defer os.RemoveAll(dir)
			var more []string
			var err error
			if more, selected, err = b.rewrite(ctx, env, l.Packages, dir); err != nil {
				return l.Sources, err
			}
			flags = append(flags, more...)
		}
	}
	args = slices.Concat(args, []string{"-o", output}, flags)
	if !b.IsTestBinary() { // for go test, the rest would be arguments of the tests
		args = append(args, "--")
	}
	out, err := b.Command(ctx, append(args, b.Program.Package)...).CombinedOutput()
	if !rewrites {
		l = <-listed
	}
	switch {
	case err != nil:
		if b.Variant != nil { // its caller may take the failure for a limit
			if err := b.CheckGoCache(ctx, slices.Concat([]string{"-test"}, flags, []string{b.Program.Package})...); err != nil {
				return l.Sources, err
			}
		}
		return l.Sources, b.CompileError(b.explainFolder(Lines(out)), err)
	case l.err != nil:
		return nil, b.Fail("list the source files of program "+b.Program.Name, l.err)
	case rewrites && l.Broken != nil:
		return nil, b.Fail("list the packages of program "+b.Program.Name, l.Broken)
	case l.Name != "main" && !b.IsTestBinary():
		return l.Sources, b.BuildError([]string{fmt.Sprintf("%s is package %s, not main: name the package of a command", b.Program.Package, l.Name)}, errors.New("not a command"))
	case selected != nil && b.Variant == nil: // its patterns are single packages, which need not have sites
		err = b.checkSites(selected, output)
	}
	return l.Sources, cmp.Or(err, b.checkOverlay(l.Packages))
}

// rewrite returns the flags that add failpoints and sites to a program. What they name is below dir.
func (b *Builder) rewrite(ctx context.Context, env *GoEnv, packages []Package, dir string) (flags []string, selected Instrumentation, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, b.Fail("create a directory for the sources of program "+b.Program.Name, err)
	}
	if b.Program.Failpoints {
		if flags, err = b.switchOn(ctx, packages, dir); err != nil {
			return nil, nil, err
		}
	}
	if len(b.Program.Instrument) == 0 {
		return flags, nil, nil
	}
	if selected, err = b.SelectPackages(packages); err != nil {
		return nil, nil, err
	}
	roots := []string{"--", b.Program.Package}
	if b.IsTestBinary() {
		roots = slices.Insert(roots, 0, "-test")
	}
	more, err := b.Instrument(ctx, env, selected, dir, roots)
	return append(flags, more...), selected, err
}

// Command returns the go command for this build.
func (b *Builder) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.Go, args...)
	cmd.Dir = b.Options.Dir
	cmd.Env = append(append(b.Options.Environ(), b.Options.Flags.Env...), "PWD="+b.Options.Dir)
	// The go command removes its temporary files if it gets this signal.
	cmd.Cancel = func() error {
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			return cmd.Process.Kill()
		}
		return nil
	}
	cmd.WaitDelay = 3 * time.Second
	return cmd
}

// explainFolder says first what to write where the package is the name of a folder: the go
// command looks for a name without a dot in the standard library only.
func (b *Builder) explainFolder(said []string) []string {
	info, err := os.Stat(filepath.Join(b.Options.Dir, b.Program.Package))
	if err != nil || !info.IsDir() || !strings.HasPrefix(strings.Join(said, "\n"), "package "+b.Program.Package+" is not in std") {
		return said
	}
	return append([]string{fmt.Sprintf("%s is not a standard library package; did you mean ./%[1]s?", b.Program.Package)}, said...)
}

// Stderr returns the output of a command that failed.
func Stderr(err error) []string {
	if e, ok := errors.AsType[*exec.ExitError](err); ok {
		return Lines(e.Stderr)
	}
	return nil
}

// Lines returns the lines of a command's output, up to a limit. Those about downloads, which
// come first and may be many, are left out.
func Lines(out []byte) []string {
	const most = 40
	text := strings.TrimSpace(strings.ToValidUTF8(string(out), "\ufffd"))
	if text == "" {
		return nil
	}
	all := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.HasPrefix(line, "go: downloading ") })
	if n := len(all) - most; n > 0 {
		all = append(all[:most], fmt.Sprintf("… (%d more lines)", n))
	}
	return all
}

// BuildError returns the errors of the compiler, or says why the compiler did not run.
func (b *Builder) BuildError(said []string, err error) error {
	if _, refused := errors.AsType[syscall.Errno](err); refused && len(said) == 0 {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseExec, Op: "start the go command for program " + b.Program.Name, Name: b.Program.Name, Path: b.Go, Dir: b.Options.Dir,
			Err: forkexec.Explain(err, 3),
		}}
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && !exit.Exited() && len(said) > 0 { // its output so far is not the cause
		said = append([]string{"go: " + exit.Error()}, said...)
	}
	// The program itself may be correct, and a build by hand may work.
	if file, full := noSpace(said); full {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Op: "build program " + b.Program.Name, Name: b.Program.Name, Path: file,
			Err: fmt.Errorf("go build: %w", syscall.ENOSPC), Details: said,
		}}
	}
	for _, line := range said {
		if !strings.HasPrefix(line, "#") && strings.TrimSpace(line) != "" {
			err = fmt.Errorf("%s", strings.TrimSpace(line))
			break
		}
	}
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Code: diagnostics.ProgramBuild, Op: "build program " + b.Program.Name,
		Name: b.Program.Name, Path: b.Program.Package, Dir: b.Options.Dir, Err: err, Details: said,
	}}
}

// CompileError is BuildError for the build of the program itself. It blames the sources unless the output
// names something that this machine lacks, so an unfamiliar error never skips a test.
func (b *Builder) CompileError(said []string, err error) error {
	err = b.BuildError(said, err)
	e, ok := errors.AsType[*engine.Error](err)
	if ok && e.Code == diagnostics.ProgramBuild && len(said) > 0 && !slices.ContainsFunc(said, machineLacks().MatchString) {
		e.Err = blame.BuildError{Err: e.Err}
	}
	return err
}

// machineLacks matches the errors of a build that may succeed on another machine.
var machineLacks = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(strings.Join([]string{
		// The sources, or a way to download modules.
		`go\.mod file not found|module lookup disabled|: (Get "|reading )(https?|file)://|: git (ls-remote|fetch) `,
		// The version of Go, or the platform.
		`requires go >= |toolchain not available|build constraints exclude all Go files|requires cgo`,
		// Tools, headers and libraries for cgo.
		`executable file not found|C compiler .* not found|fatal error: .*(No such file or directory|file not found)`,
		`^# \[?pkg-config|cannot find -l|ld: library .*not found`,
		// Resources and permissions.
		`: (signal: killed|out of memory|cannot allocate memory|resource temporarily unavailable|too many open files|permission denied|read-only file system)$`,
		`^runtime(/cgo)?: (failed to create new OS thread|pthread_create failed)|build cache is required`,
	}, "|"))
})

// noSpace finds the file for which the go command, or one of its tools, had no space. It
// returns "" if the output names no file.
func noSpace(said []string) (file string, full bool) {
	for _, line := range said {
		before, ok := strings.CutSuffix(strings.TrimSpace(line), ": "+syscall.ENOSPC.Error())
		if !ok {
			continue
		}
		if i := strings.LastIndex(before, " /"); i >= 0 {
			file = before[i+1:]
		}
		return file, true
	}
	return "", false
}

// Fork returns a copy of a build whose flags can be changed.
func (b *Builder) Fork() *Builder {
	p, o := *b.Program, *b.Options
	o.Flags.Args, o.Flags.Env = slices.Clip(o.Flags.Args), slices.Clip(o.Flags.Env)
	return &Builder{Program: &p, Options: &o, Go: b.Go, Overlay: b.Overlay, Toolchain: b.Toolchain}
}
