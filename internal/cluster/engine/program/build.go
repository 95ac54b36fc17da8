package program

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

	// Image gets an image that is not there, and describes it.
	Image func(ctx context.Context, name string) (*Executable, error)
}

func (o *Options) env() []string {
	env := o.Env
	if env == nil {
		env = os.Environ()
	}
	return env[:len(env):len(env)]
}

func (o *Options) getenv(name string) string { return value(o.env(), name) }

// An Executable is a program that can be started.
type Executable struct {
	Path   string   // absolute
	Key    string   // tells whether two are the same: changes with the file's contents
	Inputs []string // absolute paths, and variables as "$NAME", whose change must run the tests again; see Touch
	Ports  []int    // that the image says its program listens on; Path is empty then, and Key the image's id

	Health []string // the HEALTHCHECK of an image, as a command; nil: it has none
	Copied string   // changes with the sources of the program's copy, and its other inputs at run time; "" if it has none
}

// Build returns the executable of a program: the result of go build for its package,
// or the file of its command. Many processes may call Build for the same package at once:
// one of them builds, and the go command does nothing if nothing has changed.
//
// The error is an *engine.Error, unless ctx ended. If a build fails, the Executable is still
// not nil. It then has only the Inputs that are known, because the next test run depends on
// them.
func Build(ctx context.Context, p *config.Program, o Options) (*Executable, error) {
	x, err := executable(ctx, p, o)
	list, listErr := runInputs(p, o.Dir)
	if x != nil && len(list) > 0 {
		x = new(*x)
		x.Inputs, x.Copied = slices.Concat(x.Inputs, list), list.Stamp(o.getenv)
	}
	return x, cmp.Or(err, listErr)
}

// executable is Build without the inputs that the program has at run time.
func executable(ctx context.Context, p *config.Program, o Options) (*Executable, error) {
	if err := BuildProbe(ctx, &p.Ready, o.Root); err != nil {
		return &Executable{}, err
	}
	if p.Image != "" {
		return image(ctx, p, &o)
	}
	if p.Package == "" {
		return find(p, &o)
	}
	b := &build{p: p, o: &o}
	return b.orPrebuilt(ctx, b.fromSource)
}

// fromSource builds the package with the go command.
func (b *build) fromSource(ctx context.Context) (*Executable, error) {
	var err error
	if b.gob, err = lookPath("go", b.o.Dir, b.o.env()); err != nil {
		return &Executable{}, b.buildError([]string{"the go command is not in PATH"}, err)
	}
	ctx, stop := progress.Show(ctx, "building program "+b.p.Name, progress.Stderr)
	defer stop()
	run := b.run
	if _, version := b.p.Source(); version != "" {
		run = b.runVersion
	}
	x := &Executable{}
	if err = b.resolveFlags(ctx); err == nil {
		x, err = run(ctx)
	}
	if x != nil {
		x.Inputs = slices.Concat(x.Inputs, b.flagInputs())
	}
	if err != nil && ctx.Err() != nil {
		return x, ctx.Err()
	}
	return x, err
}

// image is Build for an image.
func image(ctx context.Context, p *config.Program, o *Options) (*Executable, error) {
	x, err := o.Image(ctx, p.Image)
	if e, ok := errors.AsType[*engine.Error](err); ok {
		e.Name, e.Image = p.Name, p.Image
	}
	if x != nil && p.Dockerfile == "" && !strings.Contains(p.Image, "@") { // a tag can move, a digest cannot
		x.Inputs = append(x.Inputs, Uncached)
	}
	return x, err
}

// find is Build for a command.
func find(p *config.Program, o *Options) (*Executable, error) {
	path, err := lookPath(p.Command[0], o.Dir, withSearchPath(o.env(), p.Path))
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

// lookPath is exec.LookPath with the PATH of another environment. A path with a
// slash is relative to dir. The path is worth telling even if there is an error.
func lookPath(name, dir string, env []string) (string, error) {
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

// A build is one call of Build for a package.
type build struct {
	p   *config.Program
	o   *Options
	gob string // the go command

	overlay goflags.Overlay // the user's
	variant *variant        // nil for an ordinary build

	// toolchain stands for all that decides the archives of a carried module, apart from the flags. With "", only the go command can
	// tell that they are up to date.
	toolchain string
}

// A variant changes a build just before the go command runs. The result is cached like any other.
type variant struct {
	key []string // stands for the changes
	// prepare changes the flags, the overlay and the patterns of instrument. It may write to dir, and returns the files that it has read.
	prepare func(ctx context.Context, b *build, env *goEnv, dir string) (inputs []string, err error)
}

func (b *build) fail(op string, err error) error {
	return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Op: op, Name: b.p.Name, Err: err}}
}

func (b *build) run(ctx context.Context) (*Executable, error) {
	dir, unlock, err := b.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	env, err := b.environment(ctx)
	if err != nil {
		return &Executable{}, b.buildError(said(err), err)
	}
	env.text += b.flagState()
	b.expire(dir)
	// For a program of a thousand packages, the go command takes a second to find out
	// that there is nothing to do.
	if s := readSources(dir); s.Env == env.text && s.Seen.Unchanged() {
		if path, key, ok := b.kept(dir); ok {
			return &Executable{Path: path, Key: key, Inputs: s.Inputs}, nil
		}
	}

	begin := time.Now()
	x := &Executable{}
	compile := b.compile
	if b.variant != nil {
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
		return x, b.fail("keep the executable of program "+b.p.Name, err)
	}
	s.note(dir, begin)
	return x, nil
}

func (b *build) compileVariant(ctx context.Context, env *goEnv, output string) (*sources, error) {
	dir := filepath.Join(filepath.Dir(output), sourceDir+"-variant")
	defer os.RemoveAll(dir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, b.fail("create a directory for the sources of program "+b.p.Name, err)
	}
	inputs, err := b.variant.prepare(ctx, b, env, dir)
	if err != nil {
		return nil, err
	}
	s, err := b.compile(ctx, env, output)
	if s != nil {
		isOverlaid := func(name string) bool { return existing(name, "") == "" }
		s.Inputs = slices.Compact(slices.Sorted(slices.Values(append(slices.DeleteFunc(s.Inputs, isOverlaid), inputs...))))
	}
	return s, err
}

// withOverlay writes the overlay to a file, if there is one, and returns the flags with it.
func (b *build) withOverlay(file string) ([]string, error) {
	args := slices.Clip(b.o.Flags.Args)
	if len(b.overlay) == 0 {
		return args, nil
	}
	if err := b.overlay.Write(file); err != nil {
		return nil, b.fail("write the overlay of program "+b.p.Name, err)
	}
	return append(args, "-overlay="+file), nil
}

// compile builds the program and lists its sources, which it returns as far as they are
// known even if there is an error.
func (b *build) compile(ctx context.Context, env *goEnv, output string) (*sources, error) {
	withOverlay, err := b.withOverlay(filepath.Join(filepath.Dir(output), "overlay.json"))
	if err != nil {
		return nil, err
	}
	b.o.Flags.Args = withOverlay
	type listing struct {
		*sources
		err error
	}
	listed := make(chan listing, 1)
	go func() {
		s, err := b.list(ctx, env)
		listed <- listing{s, err}
	}()
	args := []string{"build"}
	if b.isTestBinary() {
		args = []string{"test", "-c", "-vet=off"}
	}
	flags := slices.Concat(b.o.Flags.Args, b.coverFlags())
	var l listing
	var selected instrumentation
	rewrites := b.p.Failpoints || len(b.p.Instrument) > 0
	if rewrites { // what to build has to be known first
		l = <-listed
		if l.err == nil && l.broken == nil { // otherwise go build says what is wrong
			dir := filepath.Join(filepath.Dir(output), sourceDir+"-rewritten")
			os.RemoveAll(dir) // of a build that was killed
			defer os.RemoveAll(dir)
			var more []string
			var err error
			if more, selected, err = b.rewrite(ctx, env, l.packages, dir); err != nil {
				return l.sources, err
			}
			flags = append(flags, more...)
		}
	}
	args = slices.Concat(args, []string{"-o", output}, flags)
	if !b.isTestBinary() { // for go test, the rest would be arguments of the tests
		args = append(args, "--")
	}
	out, err := b.command(ctx, append(args, b.p.Package)...).CombinedOutput()
	if !rewrites {
		l = <-listed
	}
	switch {
	case err != nil:
		if b.variant != nil { // its caller may take the failure for a limit
			if err := b.checkGoCache(ctx, slices.Concat([]string{"-test"}, flags, []string{b.p.Package})...); err != nil {
				return l.sources, err
			}
		}
		return l.sources, b.compileError(b.explainFolder(lines(out)), err)
	case l.err != nil:
		return nil, b.fail("list the source files of program "+b.p.Name, l.err)
	case rewrites && l.broken != nil:
		return nil, b.fail("list the packages of program "+b.p.Name, l.broken)
	case l.Name != "main" && !b.isTestBinary():
		return l.sources, b.buildError([]string{fmt.Sprintf("%s is package %s, not main: name the package of a command", b.p.Package, l.Name)}, errors.New("not a command"))
	case selected != nil && b.variant == nil: // its patterns are single packages, which need not have sites
		err = b.checkSites(selected, output)
	}
	return l.sources, cmp.Or(err, b.checkOverlay(l.packages))
}

// rewrite returns the flags that add failpoints and sites to a program. What they name is below dir.
func (b *build) rewrite(ctx context.Context, env *goEnv, packages []listed, dir string) (flags []string, selected instrumentation, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, nil, b.fail("create a directory for the sources of program "+b.p.Name, err)
	}
	if b.p.Failpoints {
		if flags, err = b.switchOn(ctx, packages, dir); err != nil {
			return nil, nil, err
		}
	}
	if len(b.p.Instrument) == 0 {
		return flags, nil, nil
	}
	if selected, err = b.selectPackages(packages); err != nil {
		return nil, nil, err
	}
	more, err := b.instrument(ctx, env, selected, dir)
	return append(flags, more...), selected, err
}

// command returns the go command for this build.
func (b *build) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, b.gob, args...)
	cmd.Dir = b.o.Dir
	cmd.Env = append(append(b.o.env(), b.o.Flags.Env...), "PWD="+b.o.Dir)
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
func (b *build) explainFolder(said []string) []string {
	info, err := os.Stat(filepath.Join(b.o.Dir, b.p.Package))
	if err != nil || !info.IsDir() || !strings.HasPrefix(strings.Join(said, "\n"), "package "+b.p.Package+" is not in std") {
		return said
	}
	return append([]string{fmt.Sprintf("%s is no package of the standard library; did you mean ./%[1]s?", b.p.Package)}, said...)
}

// said returns the output of a command that failed.
func said(err error) []string {
	if e, ok := errors.AsType[*exec.ExitError](err); ok {
		return lines(e.Stderr)
	}
	return nil
}

// lines returns the lines of a command's output, up to a limit. Those about downloads, which
// come first and may be many, are left out.
func lines(out []byte) []string {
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

// buildError returns the errors of the compiler, or says why the compiler did not run.
func (b *build) buildError(said []string, err error) error {
	if _, refused := errors.AsType[syscall.Errno](err); refused && len(said) == 0 {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhaseExec, Op: "start the go command for program " + b.p.Name, Name: b.p.Name, Path: b.gob, Dir: b.o.Dir,
			Err: forkexec.Explain(err, 3),
		}}
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && !exit.Exited() && len(said) > 0 { // its output so far is not the cause
		said = append([]string{"go: " + exit.Error()}, said...)
	}
	// The program itself may be correct, and a build by hand may work.
	if file, full := noSpace(said); full {
		return &engine.Error{Failure: diagnostics.Failure{
			Phase: diagnostics.PhasePrepare, Op: "build program " + b.p.Name, Name: b.p.Name, Path: file,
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
		Phase: diagnostics.PhasePrepare, Code: diagnostics.ProgramBuild, Op: "build program " + b.p.Name,
		Name: b.p.Name, Path: b.p.Package, Dir: b.o.Dir, Err: err, Details: said,
	}}
}

// compileError is buildError for the build of the program itself. It blames the sources unless the output
// names something that this machine lacks, so an unfamiliar error never skips a test.
func (b *build) compileError(said []string, err error) error {
	err = b.buildError(said, err)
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
