package findings

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
)

var whole = flag.Bool("whole", false, "run the long forms, which search with fresh seeds, and build with -race, -trimpath and instrumentation")

// A project is a user's directory, and the test binary that runs there.
type project struct {
	*testing.T
	dir, binary string
}

func newProject(t *testing.T) *project {
	t.Parallel()
	p := &project{T: t, dir: filepath.Join(t.TempDir(), "a project")}
	var err error
	p.binary, err = os.Executable()
	p.must(err)
	p.write("distributed.toml", "")
	return p
}

func (p *project) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *project) read(path string) string {
	p.Helper()
	text, err := os.ReadFile(path)
	p.must(err)
	return string(text)
}

func (p *project) write(name, text string) {
	p.Helper()
	path := filepath.Join(p.dir, name)
	p.must(os.MkdirAll(filepath.Dir(path), 0o700))
	p.must(os.WriteFile(path, []byte(text), 0o600))
}

func (p *project) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Dir = p.dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off", "GORACE=atexit_sleep_ms=0", "DIST_CONFIG="+filepath.Join(p.dir, "distributed.toml"),
		"DIST_ARTIFACTS_KEEP=never", "DIST_EXPLORE=", "DIST_SEED=", "DIST_EXPLORE_SHRINK=", "DIST_EXPLORE_PARALLEL=2")
	return cmd
}

// run runs a command that has to succeed.
func (p *project) run(name string, args ...string) string {
	p.Helper()
	out, err := p.command(name, args...).CombinedOutput()
	if err != nil {
		p.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// test returns the output of some tests.
func (p *project) test(pattern string, env ...string) string {
	cmd := p.command(p.binary, "-test.v", "-test.timeout=15m", "-test.parallel=4", "-test.run="+pattern)
	cmd.Env = append(cmd.Env, env...)
	out, _ := cmd.CombinedOutput()
	return string(out)
}

// plans returns the paths of a test's plans.
func (p *project) plans(test string) []string {
	paths, _ := filepath.Glob(filepath.Join(p.dir, "testdata/dist", test, "*"))
	return paths
}

const mark = `{"known": "see the tracker",`

// editPlans replaces a text in each plan of a test.
func (p *project) editPlans(test, old, new string) {
	p.Helper()
	for _, path := range p.plans(test) {
		p.must(os.WriteFile(path, []byte(strings.Replace(p.read(path), old, new, 1)), 0o600))
	}
}

// replaceSteps gives the only plan of a test other steps. It renews the checksum, since a search does not shrink an edited plan.
func (p *project) replaceSteps(test string, steps []faultplan.Step) {
	p.Helper()
	paths := p.plans(test)
	if len(paths) != 1 {
		p.Fatalf("saved plans: %q, want one", paths)
	}
	file, err := faultplan.Parse(paths[0], []byte(p.read(paths[0])))
	p.must(err)
	file.Steps = steps
	file.Checksum = file.Sum()
	p.must(file.Write(paths[0]))
}

// shifted returns Go source with a comment after each line, and a new literal at the start of each function.
func shifted(source string) string {
	source = regexp.MustCompile(`(?m)^func .*\{$`).ReplaceAllString(source, "$0\n\tdefer func() {}()")
	return regexp.MustCompile(`(?m)^\t.*$`).ReplaceAllString(source, "$0\n\t// moved")
}
