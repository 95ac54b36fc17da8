package session

import (
	"context"
	"fmt"
	"hash/maphash"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/core/pool"
	"github.com/distkit/dist/internal/gotest/testflag"
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/recording/summary"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/session/plans"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/engine/process"
	"github.com/distkit/dist/runtime/manager"
)

// A Session is the test side of one test binary. The zero value is ready for Load and Begin.
type Session struct {
	mu       sync.Mutex
	plans    plans.Set
	began    bool   // Main has been called
	prepared bool   // a test needs a cluster, or is going to
	dir      string // the package's
	manager  *manager.Manager
	forecast *forecast
	start    time.Time // of this process, nearly

	cover     coverDirs
	shared    outlet // of ordinary tests
	stalls    stalls
	inspector inspector

	usesTempDir func() bool // see UsesTempDir

	config    *config.Config // as last read
	configErr error
	warned    bool   // a test has been told what is odd about it
	configFor uint64 // fingerprint of the environment it was read with; 0: not read inside m.Run yet
}

// Load adds the plan of a package, before Begin.
func (s *Session) Load(p requirement.Plan) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.plans.Add(p)
}

// Begin makes the manager, and starts the first cluster in the background if a
// test is going to need one.
func (s *Session) Begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began {
		return
	}
	s.began, s.start = true, time.Now()
	engine := process.New()
	standby.Enable(engine)
	s.dir, _ = os.Getwd()
	s.shared.report = summary.Open(s.plans.All())
	s.shared.leases, s.shared.ask = &s.stalls.tests, s.stalls.ask
	owner := runsOwner()
	s.cover = readCoverDirs()
	s.manager = manager.New(engine, s.cover.NodeEnv)
	s.manager.Programs(s.cover.ProgramEnv)
	s.manager.LeaseFrom(owner)
	scope.TempRoot, scope.Skipped = s.manager.Root, s.shared.report.Unable
	var tests []requirement.Test
	for _, p := range s.plans.All() {
		tests = append(tests, p.Tests...)
	}
	s.forecast = forecastRun(tests)
	if len(s.forecast.Tests()) > 0 {
		short, _ := strconv.ParseBool(testflag.Value("short")) // testing.Short panics before flag.Parse
		s.prepare(short)
	}
}

// tempDirDelay leaves the processors to the first nodes, while they are started.
const tempDirDelay = 2 * time.Millisecond

// prepare has everything ready for the first test with a cluster. s.mu is held.
func (s *Session) prepare(short bool) {
	if s.prepared {
		return
	}
	s.prepared = true
	s.usesTempDir = sync.OnceValue(func() bool { return lookForTempDir(s.dir) })
	time.AfterFunc(tempDirDelay, func() { s.usesTempDir() })
	process.WatchParent()
	s.manager.Prepare()
	// This is only to warm up: Require reads the configuration again, where
	// Go's test cache takes note of it, and reports what is wrong with it.
	if c, err := config.Load(s.dir, config.Expect(s.plans.ConfigFile())); err == nil {
		if os.Getenv(EnvDebug) != "" {
			c = patient(c)
		}
		if s.shared.recording = recording.New(s.plans.Package(), c, &s.shared.artifacts, s.shared.report); s.shared.recording != nil {
			s.shared.recording.Attach(s.manager)
			s.shared.place(c.Artifacts.Dir, s.plans.Package())
		}
		if s.warm(c, short, s.manager.Warm) {
			s.manager.Root() // before a test can change TMPDIR; Require reports an error
		}
	}
}

// runsOwner is the registry file of the owner of this run's clusters; "" if
// there is none. Like a report it is of no concern to Go's test cache, nor to a
// nested go test.
func runsOwner() string {
	file := os.Getenv(pool.EnvOwner)
	os.Unsetenv(pool.EnvOwner)
	return file
}

// warm has spares started for the tests that are still to come, and reports whether they need any.
func (s *Session) warm(c *config.Config, short bool, warm func(n int, c *config.Config)) bool {
	n := s.forecast.Next(func(t requirement.Test) int {
		return manager.Spares(t, c, short)
	})
	if n == 0 || !mayKeepIdle() {
		return false
	}
	warm(n, c)
	return true
}

// mayKeepIdle reports whether processes may run that no test has. Without pidfds each needs a goroutine.
func mayKeepIdle() bool { return runtime.GOOS == "linux" || !standby.Strict() }

// AwaitSpares returns when the nodes that are being started ahead of time are
// ready, for measurements.
func (s *Session) AwaitSpares(ctx context.Context) error {
	s.mu.Lock()
	m := s.manager
	s.mu.Unlock()
	if m == nil {
		return nil
	}
	standby.Hold()
	defer standby.Release()
	return m.AwaitSpares(ctx)
}

// End stops what still runs. What reused nodes say at their end is heard here,
// since no test is left to hear it.
func (s *Session) End(code int) int {
	standby.Hold() // for good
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
	if scope.AfterTests() && code == 0 {
		code = 1
	}
	s.shared.report.Close(m, s.shared.recording.Close(code))
	process.ForgetParent()
	return code
}

var environSeed = maphash.MakeSeed()

// configuration reads the configuration, again if the environment has changed
// (t.Setenv) since it was last read.
func (s *Session) configuration() (*config.Config, error) {
	print := maphash.String(environSeed, strings.Join(os.Environ(), "\x00")) | 1
	if s.configFor != print {
		s.config, s.configErr = config.Load(s.dir, config.Expect(s.plans.ConfigFile()))
		s.configFor = print
	}
	return s.config, s.configErr
}
