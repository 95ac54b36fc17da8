package process

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/inspect"
	"github.com/distkit/dist/internal/sys/lineage"
	"github.com/distkit/dist/internal/sys/lockfile"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/runtime/diagnostics"
)

const (
	envNode   = "DIST_NODE"   // makes a node, with its descriptors; removed before user code runs
	envReaper = "DIST_REAPER" // makes a reaper, likewise
	envDepth  = "DIST_DEPTH"  // how many processes of one binary have started each other; stays
	envRun    = lineage.Env   // stays in a node's environment, so that what it starts can be found
)

// MethodHello is what a node tells first: it lives, and leads a node's life.
const MethodHello = "dist.hello"

// Greeted closes a channel when a node says hello.
func Greeted(hello chan<- struct{}) wire.Listener {
	greet := sync.OnceFunc(func() { close(hello) })
	return func(method string, _ []byte) {
		if method == MethodHello {
			greet()
		}
	}
}

// An Engine starts nodes as child processes of this one.
type Engine struct {
	// These are as they were at New, since a test may change them before it asks for a node.
	tmp  string
	args []string

	wd  string // the package's directory, where every node starts
	seq atomic.Int64

	mu  sync.Mutex
	run *run // nil until something is started
}

// New returns the engine. Nothing is created on disk, and no process started,
// before the first Start.
func New() *Engine {
	wd, _ := os.Getwd() // "": the node inherits it
	return NewIn(wd)
}

// NewIn is like New, but nodes of the test binary start in dir instead of the working directory.
func NewIn(dir string) *Engine {
	return &Engine{wd: dir, tmp: os.TempDir(), args: slices.Clone(os.Args)}
}

// SetArgs gives nodes of the test binary other arguments than those of this process. Call it before the first Start.
func (e *Engine) SetArgs(args []string) { e.args = append(e.args[:1], args...) }

// Root implements engine.Engine.
func (e *Engine) Root() (string, error) {
	r, err := e.open()
	if err != nil {
		return "", err
	}
	return r.dir, nil
}

// Close implements engine.Engine.
func (e *Engine) Close() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.run == nil {
		return nil
	}
	err := e.run.close()
	e.run = nil
	return err
}

// A run is what this test binary has outside itself: a directory, an entry in
// the user's state that says whose the directory is, and the reaper.
type run struct {
	id  string
	dir string
	own *lockfile.File // dir, locked

	enterOnce sync.Once
	entered   chan struct{}  // closed when entry is set
	entry     *lockfile.File // nil if the state directory cannot be used

	oom struct { // see oomKills
		sync.Mutex
		now, before *uint64
		lost        time.Time // the last node
	}

	guard   sync.Once
	guarded chan struct{} // closed when the reaper is started, or cannot be
	closing chan struct{} // closed when the run is about to end
	reaper  *reaper       // nil if it could not be started
	tidying sync.WaitGroup
	tidied  sync.Once
	release func() // its hold on standby
}

// guardDelay is how long after the first node the reaper is started: while that node initialises
// itself, and before a call to it could return, which waits for the reaper.
const guardDelay = time.Millisecond

// tidyDelay leaves the processors to the first nodes, while they get ready.
const tidyDelay = 50 * time.Millisecond

// Guard implements engine.Engine.
func (e *Engine) Guard() {
	e.mu.Lock()
	r := e.run
	e.mu.Unlock()
	if r != nil {
		r.enter() // it may be that nodes are elsewhere, and here is only the directory
		r.startGuard()
		<-r.guarded
	}
}

// startGuard has the run's reaper started, the first time, and then tidies.
func (r *run) startGuard() {
	r.guard.Do(func() {
		r.tidying.Go(func() {
			r.reaper, _ = startReaper(r) // the next run cleans up if none can be had
			close(r.guarded)
			select {
			case <-time.After(tidyDelay):
			case <-r.closing:
			}
			if !standby.Idle() { // the test that runs now may have another HOME
				r.tidied.Do(r.tidy)
			}
		})
	})
}

// tidy removes what runs have left that were killed before they had a reaper, or
// together with it.
func (r *run) tidy() {
	sweepDeadRuns()
	sweepDeadDirs(filepath.Dir(r.dir))
	inspect.Tidy()
}

// enter makes the run's entry in the background, once the first node has been
// started: it goes through its initialisation meanwhile.
func (r *run) enter() {
	r.enterOnce.Do(func() {
		time.AfterFunc(guardDelay, r.startGuard)
		go func() {
			// Without an entry the next run cannot clean up after this one; the
			// reaper can. It is no reason to have no cluster.
			r.entry, _ = newEntry(r.id, r.dir)
			close(r.entered)
			r.oom.Lock()
			r.oom.now = host.OOMKills()
			r.oom.Unlock()
		}()
	})
}

// oomKills is how many processes the kernel had killed for lack of memory when
// the first node was started, or when one was last lost before: not counting
// what is lost together with this one, for the same reason.
func (r *run) oomKills() *uint64 {
	o := &r.oom
	o.Lock()
	defer o.Unlock()
	if time.Since(o.lost) > time.Second {
		o.before = o.now
	}
	o.now, o.lost = host.OOMKills(), time.Now()
	return o.before
}

// open makes the run, once. A failure is tried again by the next caller: a
// full disk may have been emptied.
func (e *Engine) open() (*run, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.run != nil {
		return e.run, nil
	}
	tmp, err := filepath.Abs(e.tmp)
	if err != nil {
		return nil, prepareError("find the temporary directory", e.tmp, err)
	}
	id := nodefiles.NewRunID()
	dir := filepath.Join(tmp, dirPrefix+id)
	own, err := lockfile.MakeDir(dir)
	if err != nil {
		return nil, prepareError("create the directory of this run", tmp, err)
	}
	r := &run{id: id, dir: dir, own: own, entered: make(chan struct{}), guarded: make(chan struct{}), closing: make(chan struct{})}
	r.release = standby.HoldFor(e)
	watchParent()
	e.run = r
	return r, nil
}

func (r *run) close() error {
	defer r.release()
	close(r.closing)
	killGroups(r.dir) // nodes whose teardown is overdue
	err := nodefiles.RemoveAll(r.dir)
	r.own.Remove()
	r.enterOnce.Do(func() { close(r.entered) }) // no node was ever started
	<-r.entered
	if r.entry != nil {
		r.entry.Remove()
	}
	r.guard.Do(func() { close(r.guarded) }) // it was over at once, or no node has ever answered
	<-r.guarded
	if r.reaper != nil {
		r.reaper.dismiss()
	}
	r.tidying.Wait()
	r.tidied.Do(r.tidy) // a short run is a next run, too
	return err
}

// WatchParent ends this process if the go command above it is killed. An engine
// sees to that with its first node, which comes too late, or never, where tests
// lease what another process owns.
func WatchParent() { watchParent() }

const dirPrefix = nodefiles.RunPrefix

// nodeID is what the environment of a node, and of all that it starts, says.
func (r *run) nodeID(seq int64) string { return fmt.Sprintf("%s/%d", r.id, seq) }

func prepareError(op, path string, err error) error {
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Op: op, Path: path, Err: err,
	}}
}
