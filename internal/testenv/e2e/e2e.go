// Package e2e serves the tests in the folder e2e, of what can be seen from outside: they run test
// binaries and the go command, each in a world of its own, and look at what is
// printed and what is left.
package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/manager"
)

// The packages that tests run as test binaries of their own, built as this one
// was, each once.
var (
	Suite    = &Binary{dir: "testdata/suite"}
	Programs = &Binary{dir: "testdata/programs", prebuilt: true}
	Observed = &Binary{dir: "testdata/observed"}
	Plain    = &Binary{dir: "testdata/plain", prebuilt: true}
	Failures = &Binary{dir: "testdata/failures"}
	OwnMain  = &Binary{dir: "testdata/failures/ownmain"}
	Server   = &Binary{dir: "testdata/failures/server", program: true}
	Owner    = &Binary{dir: "testdata/failures/owner", program: true}

	Distkit = &Binary{dir: "cmd/distkit", program: true}
	Distgen = &Binary{dir: "cmd/distgen", program: true}

	Pods = &Binary{dir: "e2e/localpods", program: true}
)

// Tests is the test binary of a package, for the tests of another module. The directory is in that.
func Tests(dir string) *Binary { return &Binary{dir: dir} }

// Command is the program of a package, for the tests of another module.
func Command(dir string) *Binary { return &Binary{dir: dir, program: true} }

// Root is the directory of the module.
func Root() string {
	dir := inputs.Module()
	if dir == "" {
		panic("this test does not run in its module")
	}
	return dir
}

// A Binary is what is built of one package.
type Binary struct {
	dir      string // in the module
	program  bool   // not a test binary
	prebuilt bool   // runs get its programs as executables; see prebuiltPrograms
	once     sync.Once
	file     string
	err      error
}

// Dir is the directory of the package.
func (b *Binary) Dir() string { return filepath.Join(Root(), b.dir) }

// Path builds the binary if nobody has yet.
func (b *Binary) Path() (string, error) {
	b.once.Do(func() {
		testenv.DependOnSources(Root())
		var dir string
		if dir, b.err = os.MkdirTemp("", "dist suite "); b.err != nil { // a path with spaces
			return
		}
		built.Store(dir, nil)
		if b.err = os.Chmod(dir, 0o755); b.err != nil { // other users run it, too
			return
		}
		b.file = filepath.Join(dir, filepath.Base(b.Dir())+".test")
		args := []string{"test", "-c", "-o", b.file}
		if b.program {
			b.file = filepath.Join(dir, filepath.Base(b.Dir()))
			args = []string{"build", "-o", b.file}
		}
		args = append(args, "-ldflags=-s -w") // as go test does for what it runs
		if manager.RaceEnabled {
			args = append(args, "-race")
		}
		save := testenv.ReuseBinaries(fmt.Sprint(b.Dir(), b.program, manager.RaceEnabled), dir)
		build := exec.Command("go", append(args, "./"+b.dir)...)
		build.Dir, build.Env = Root(), append(os.Environ(), testenv.LazyGC)
		if out, err := build.CombinedOutput(); err != nil {
			b.err = fmt.Errorf("build %s: %w\n%s", b.dir, err, out)
			return
		}
		save()
	})
	return b.file, b.err
}

// built has the directories of all binaries that there are.
var built sync.Map

// parallel is how many tests run at once that say t.Parallel, unless -parallel says
// otherwise: most of them wait for what they have started.
const parallel = 6

// Main runs tests and removes the binaries.
func Main(m *testing.M) int {
	testenv.SetParallel(parallel)
	testenv.AllowInterrupt()
	code := m.Run()
	for dir := range built.Range {
		os.RemoveAll(dir.(string))
	}
	if dir, err := builds(); err == nil {
		os.RemoveAll(dir)
	}
	return code
}

// builds are what the worlds have built of programs. They share it, as a user's
// runs do: each would link the same again.
var builds = sync.OnceValues(func() (string, error) { return os.MkdirTemp("", "dist builds ") })

// shareBuilds has a cache directory have those of all.
func shareBuilds(cache string) error {
	built, err := builds()
	if err != nil {
		return err
	}
	dir := filepath.Join(cache, "dist")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return os.Symlink(built, filepath.Join(dir, "build"))
}

// A Run is one run of a binary, in a world of its own: whatever it leaves
// behind can be seen.
type Run struct {
	Cmd        *exec.Cmd
	Cache, Tmp string
	PIDs       string // file
	Out        bytes.Buffer
}

// goCache is where what the go command has built is found again by one that has
// another XDG_CACHE_HOME.
var goCache = sync.OnceValues(func() (string, error) {
	out, err := exec.Command("go", "env", "GOCACHE").Output()
	return strings.TrimSpace(string(out)), err
})

// NewRun is a run of b. env has variables, separated by spaces.
func NewRun(t *testing.T, b *Binary, env string, args ...string) *Run {
	t.Helper()
	bin, err := b.Path()
	if err != nil {
		t.Fatal(err)
	}
	r := Prepare(t, env, exec.Command(bin, args...))
	r.Cmd.Dir = b.Dir()
	if b.prebuilt && !strings.Contains(env, "DIST_CONFIG=") {
		r.Cmd.Env = append(r.Cmd.Env, b.PrebuiltPrograms(t)...)
	}
	return r
}

// Prepare is a run of a command.
func Prepare(t *testing.T, env string, cmd *exec.Cmd) *Run {
	t.Helper()
	r := &Run{Cmd: cmd, Cache: t.TempDir(), Tmp: t.TempDir()}
	r.PIDs = filepath.Join(r.Cache, "pids")
	cmd.Dir = Suite.Dir()
	dir, err := goCache()
	if err == nil {
		err = shareBuilds(r.Cache)
	}
	if err != nil {
		t.Fatal(err)
	}
	cmd.Env = append(os.Environ(), "GOCACHE="+dir,
		"XDG_CACHE_HOME="+r.Cache, "TMPDIR="+r.Tmp, "SUITE_PIDS="+r.PIDs)
	// What this test run is under must not change what the suite does.
	for _, name := range []string{"CI", "GITHUB_ACTIONS", "GITLAB_CI"} {
		cmd.Env = append(cmd.Env, name+"=")
	}
	cmd.Env = append(cmd.Env, variables(env)...)
	cmd.Stdout, cmd.Stderr = &r.Out, &r.Out
	return r
}

// variables splits "A=1 B=a path" before each name.
func variables(env string) (vars []string) {
	for word := range strings.FieldsSeq(env) {
		if len(vars) == 0 || strings.Contains(word, "=") {
			vars = append(vars, word)
		} else {
			vars[len(vars)-1] += " " + word
		}
	}
	return vars
}

// Start starts it, and ends it with the test.
func (r *Run) Start(t *testing.T) {
	t.Helper()
	if err := r.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Cmd.Process.Kill(); r.Cmd.Wait() })
}

// Clean fails if the run has left files.
func (r *Run) Clean(t *testing.T) {
	t.Helper()
	for _, dir := range []string{r.Tmp, filepath.Join(r.Cache, "dist", "runs"), filepath.Join(r.Cache, "dist", "tests")} {
		for deadline := time.Now().Add(time.Minute); ; {
			left, _ := filepath.Glob(filepath.Join(dir, "*"))
			left = slices.DeleteFunc(left, func(s string) bool {
				name := filepath.Base(s)
				return strings.HasPrefix(name, "go-build") || // the go command's own
					strings.HasPrefix(name, "dist-runs-") || strings.HasPrefix(name, "dist-tests-") || strings.HasPrefix(name, "dist-allowance-") // where the next run looks, too
			})
			if len(left) == 0 {
				break
			}
			if time.Now().After(deadline) {
				t.Errorf("left behind: %q", left)
				break
			}
			time.Sleep(time.Millisecond)
		}
	}
}

// Check runs it, and fails unless it exits as it should and prints what
// every expression matches.
func (r *Run) Check(t *testing.T, status int, want ...string) string {
	t.Helper()
	if err := r.Cmd.Run(); r.Cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return r.CheckEnded(t, status, want...)
}

// CheckEnded is Check of one that has ended.
func (r *Run) CheckEnded(t *testing.T, status int, want ...string) string {
	t.Helper()
	out := r.Out.String()
	if got := r.Cmd.ProcessState.ExitCode(); got != status {
		t.Errorf("exit status %d, want %d\n%s", got, status, out)
		return out
	}
	if wrong := r.Wrong(want...); len(wrong) > 0 {
		t.Errorf("%s\n%s", strings.Join(wrong, "\n"), out)
	}
	r.Clean(t)
	return out
}

// Wrong says which expressions the output does not match, and which it does that
// begin with a "!".
func (r *Run) Wrong(want ...string) (wrong []string) {
	return Wrong(r.Out.String(), want...)
}

// Wrong is Run.Wrong of some part of the output.
func Wrong(out string, want ...string) (wrong []string) {
	for _, w := range want {
		if not, ok := strings.CutPrefix(w, "!"); ok {
			if regexp.MustCompile(not).MatchString(out) {
				wrong = append(wrong, fmt.Sprintf("output has %q", not))
			}
		} else if !regexp.MustCompile(w).MatchString(out) {
			wrong = append(wrong, fmt.Sprintf("output does not have %q", w))
		}
	}
	return wrong
}

// Said is the part of the output with -v that is about one test, which has run
// beside no other.
func Said(t *testing.T, out, test string) string {
	t.Helper()
	_, said, begun := strings.Cut(out, "=== RUN   "+test+"\n")
	end := regexp.MustCompile(`(?m)^--- (PASS|FAIL|SKIP): ` + test + ` .*\n(    .*\n)*`).FindStringIndex(said)
	if !begun || end == nil {
		t.Fatalf("%s has not run\n%s", test, out)
	}
	return said[:end[1]]
}

// Recorded reads a run's events.
func Recorded(t *testing.T, file string) *events.Record {
	t.Helper()
	rec, err := events.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	return rec
}
