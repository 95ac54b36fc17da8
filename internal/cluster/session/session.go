package session

import (
	"context"
	"fmt"
	"hash/maphash"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/pool"
	"github.com/distkit/dist/internal/cluster/session/bootstrap"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/manager"
)

// A Session is the test side of one test binary. The zero value is ready for Load and Begin.
type Session struct {
	mu       sync.Mutex
	plans    bootstrap.Set
	began    bool   // Main has been called
	prepared bool   // a test needs a cluster, or is going to
	dir      string // the package's directory
	manager  *manager.Manager
	start    time.Time // roughly when this process started

	cover     coverDirs
	shared    outlet // of scripted tests
	stalls    stalls
	inspector inspector
	onReal    map[string]bool // by top-level test: whether it has the word simulate; see noteRealCluster

	config    *config.Config // as last read
	configDir string         // where the search for distributed.toml begins
	configErr error
	warned    bool     // the configuration's warnings have been shown
	presets   []string // those that tests have asked for
	configFor uint64   // fingerprint of the environment it was read with; 0: not read inside m.Run yet
}

// NewEngine returns the engine whose nodes of the test binary start in dir. A simulation replaces it.
var NewEngine = func(dir string) engine.Engine { return process.NewIn(dir) }

// Load adds the plan of a package, before Begin.
func (s *Session) Load(p requirement.Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.plans.Add(p)
}

// Begin creates the manager, and prepares for the first cluster if a test is going to need one.
func (s *Session) Begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began {
		return
	}
	s.began, s.start = true, time.Now()
	engine := NewEngine(workdir.Start())
	standby.Enable(engine)
	s.dir, s.configDir = directories()
	s.shared.report = leaselog.Open(s.plans.All())
	s.shared.leases = &s.stalls.tests
	owner := runsOwner()
	s.cover = readCoverDirs()
	s.manager = manager.New(engine, func() []string { return inputs.NodeEnv(s.cover.NodeEnv()) })
	s.manager.Programs(s.cover.ProgramEnv)
	s.manager.LeaseFrom(owner)
	scope.TempRoot = func() (string, error) {
		defer engine.Guard() // a simulated search starts no node, which would see to that
		return s.manager.Root()
	}
	scope.Skipped = s.shared.report.Unable
	scope.NotCovered, scope.ConfigDir = s.notCovered, s.configDir
	scope.Planned = func(top string) requirement.Requirement {
		test, _ := s.plans.Find(top)
		return test.Requirement
	}
	// Embedded nodes gain nothing from that, and the other tests of their package may count goroutines.
	if slices.ContainsFunc(selected(s.plans.Tests()), func(t requirement.Test) bool { return !needs.Embeds(t.Requirement) }) {
		s.prepare()
	}
}

// prepare gets everything ready for the first test that needs a cluster. s.mu is held.
func (s *Session) prepare() {
	if s.prepared {
		return
	}
	s.prepared = true
	process.WatchParent()
	s.manager.Prepare()
	// Require reads the configuration again, at a time when Go's test cache records the read, and
	// reports any errors in it.
	if c, err := config.Load(s.configDir, config.Expect(s.plans.ConfigFile())); err == nil {
		s.warn(c)
		if s.shared.recording = recording.New(s.plans.Package(), c, &s.shared.artifacts, s.shared.report); s.shared.recording != nil {
			s.shared.recording.Attach(s.manager)
			s.shared.place(c.Artifacts.Dir, s.plans.Package())
		}
	}
}

// runsOwner returns the registry file of the process that owns this run's clusters; "" if there is none. It unsets the
// environment variable, which must affect neither Go's test cache nor a nested go test. The same goes for the report's variable.
func runsOwner() string {
	file := os.Getenv(pool.EnvOwner)
	os.Unsetenv(pool.EnvOwner)
	return file
}

// mayKeepIdle reports whether node processes may keep running while no test uses them. Without pidfds, each such process needs a
// goroutine.
func mayKeepIdle() bool { return runtime.GOOS == "linux" || !standby.Strict() }

// End stops all nodes that are still running. It prints the problems that reused nodes report as they stop, since no test is left
// to log them.
func (s *Session) End(code int) int {
	standby.Hold() // never released
	s.mu.Lock()
	m, c := s.manager, s.config
	s.mu.Unlock()
	s.inspector.Close()
	if c == nil {
		c = config.Default()
	}
	ctx, cancel := context.WithTimeout(context.Background(), c.StopTimeout())
	defer cancel()
	for _, p := range m.Close(ctx) {
		fmt.Fprintf(os.Stderr, "%v\n", p.Diagnosis)
		if p.Node == "" && p.Stacks != "" {
			fmt.Fprintln(os.Stderr, s.shared.keep("teardown.stacks.txt", c.Artifacts.Keep, []byte(p.Stacks)))
		}
		if p.Fails && code == 0 {
			code = 1
		}
	}
	for _, line := range unused.Report() {
		fmt.Fprintln(os.Stderr, line)
	}
	s.reportRealClusters()
	if scope.AfterTests() && code == 0 {
		code = 1
	}
	s.shared.report.Close(m, s.shared.recording.Close(code))
	gobuild.Unpin()
	process.ForgetParent()
	return code
}

var environSeed = maphash.MakeSeed()

// configuration returns the configuration, with the presets among programs. It reads it again for a new preset, or if the
// environment has changed (t.Setenv) since the last read.
func (s *Session) configuration(programs []string) (*config.Config, error) {
	for _, name := range programs {
		if !slices.Contains(s.presets, name) && preset.Text(name) != nil {
			s.presets, s.configFor = append(s.presets, name), 0
		}
	}
	print := maphash.String(environSeed, strings.Join(os.Environ(), "\x00")) | 1
	if s.configFor != print {
		s.config, s.configErr = config.Load(s.configDir, config.Expect(s.plans.ConfigFile()), config.Presets(s.presets...))
		s.configFor = print
		if s.configErr == nil && os.Getenv("DIST_CONFIG") != "" && !simulated.On {
			inputs.Touch(s.config.File) // to read a file outside the module is not enough for Go's test cache
		}
	}
	return s.config, s.configErr
}
