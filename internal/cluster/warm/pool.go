// Package warm keeps a pool of idle processes of the test binary: processes that were started ahead
// of time, and used processes that are provably clean.
package warm

import (
	"context"
	"hash/maphash"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/engine/launch"
	"github.com/distkit/dist/internal/cluster/quota"
)

// A Pool is safe for concurrent use. Its exported fields must be set before it starts a process.
type Pool struct {
	Quota *quota.Allowance // counts its processes; may be nil
	Fit   func() int       // returns how many more nodes fit into the memory that is free now

	engine     engine.Engine
	env        func() []string
	initialEnv uint64
	args       []string // os.Args, which a test may change while a process starts in the background
	assertions *antithesis.Collector
	background sync.WaitGroup // starts and kills

	mu     sync.Mutex
	fresh  []*Process // the oldest first
	clean  []*Process
	dying  int
	due    *refill // nil if there is none
	closed bool
}

// A refill is a pending request to have a number of fresh processes.
type refill struct {
	want    int
	quota   int // nodes that may run on this machine at once
	env     []string
	timeout time.Duration
}

// New returns an empty Pool. env returns the environment of nodes at the time.
func New(e engine.Engine, env func() []string) *Pool {
	assertions := antithesis.NewCollector(func() (string, error) { return e.Root() }, false)
	return &Pool{engine: e, env: env, initialEnv: Fingerprint(env()), args: slices.Clone(os.Args), assertions: assertions}
}

var seed = maphash.MakeSeed()

// Fingerprint returns a hash of an environment, valid within this process. It leaves out PWD and OLDPWD, because nodes do not
// start in the test's working directory.
func Fingerprint(env []string) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	for _, v := range env {
		if !strings.HasPrefix(v, "PWD=") && !strings.HasPrefix(v, "OLDPWD=") {
			h.WriteString(v)
			h.WriteByte(0)
		}
	}
	return h.Sum64()
}

// Env returns the environment that a node gets now.
func (p *Pool) Env() []string { return p.env() }

// EnvChanged reports whether a test has changed the environment since New. Such a test cannot use a process that was started
// before the change.
func (p *Pool) EnvChanged() bool { return Fingerprint(p.env()) != p.initialEnv }

// StartDedicated starts a process for one node, in the background. Return discards it.
func (p *Pool) StartDedicated(e engine.Engine, s engine.Spec, timeout time.Duration) *Process {
	proc := &Process{Dedicated: true}
	proc.taken.Store(true)
	return p.start(proc, e, s, timeout)
}

func (p *Pool) startFresh(env []string, timeout time.Duration) *Process {
	return p.start(&Process{env: Fingerprint(env)}, p.engine, engine.Spec{Env: env, Launch: launch.Options{Args: p.args}}, timeout)
}

func (p *Pool) start(proc *Process, e engine.Engine, s engine.Spec, timeout time.Duration) *Process {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	proc.Began, proc.deadline, proc.abort = time.Now(), time.Now().Add(timeout), cancel
	proc.spawned, proc.ready, proc.settled = make(chan struct{}), make(chan struct{}), make(chan struct{})
	proc.Assertions = p.assertions.Output()
	p.background.Add(1)
	go func() {
		if s.Away == nil {
			s.Env = proc.Assertions.Env(s.Env)
		}
		proc.start(ctx, e, s, p.background.Done)
	}()
	return proc
}

// refillDelay lets the first calls of a test have the processors to themselves.
const refillDelay = 5 * time.Millisecond

// Refill starts processes until n are fresh, provided that this machine then runs at most quota nodes. If later is true, the
// refill happens after a short delay, or at the next Flush.
func (p *Pool) Refill(n, quota int, timeout time.Duration, later bool) {
	r := &refill{n, quota, p.env(), timeout}
	p.mu.Lock()
	p.due = r
	p.mu.Unlock()
	if later {
		time.AfterFunc(refillDelay, p.Flush)
	} else {
		p.Flush()
	}
}

// Flush carries out the Refill that is waiting, if there is one.
func (p *Pool) Flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.due
	if p.due = nil; r == nil || p.closed {
		return
	}
	p.prune(r.env)
	missing := r.want - len(p.fresh)
	if missing <= 0 || p.Quota != nil && !p.Quota.Reserve(missing, r.quota, p.Fit) {
		return
	}
	for range missing {
		p.fresh = append(p.fresh, p.startFresh(r.env, r.timeout))
	}
	p.publish(nil)
}

// publish tells the other test binaries on the machine how many processes are idle here. taker, if not nil, is the quota of a
// cluster that has just taken some of the processes. p.mu is held.
func (p *Pool) publish(taker *quota.Grant) {
	if p.Quota != nil {
		p.Quota.Idle(len(p.fresh)+len(p.clean)+p.dying, taker)
	}
}

// prune discards the processes that have died, or that have another environment. It keeps the broken ones, so that a test gets
// their error: to replace them would be a retry that hides a crash. p.mu is held.
func (p *Pool) prune(env []string) {
	want := Fingerprint(env)
	stale := func(proc *Process) bool {
		if proc.env == want && (!proc.dead() || proc.broken()) {
			return false
		}
		p.discard(proc)
		return true
	}
	p.fresh, p.clean = slices.DeleteFunc(p.fresh, stale), slices.DeleteFunc(p.clean, stale)
}

// discard kills processes in the background: they have nothing to write or to clean up. p.mu is held.
func (p *Pool) discard(procs ...*Process) {
	for _, proc := range procs {
		p.dying++
		p.background.Go(func() {
			proc.abort()
			if <-proc.ready; proc.node != nil {
				proc.node.Kill()
			}
			proc.Assertions.Close()
			p.mu.Lock()
			defer p.mu.Unlock()
			p.dying--
			p.publish(nil)
		})
	}
}

// Usable returns how many of n processes Take would not have to start, unless some have died or
// have another environment.
func (p *Pool) Usable(n int, used bool) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if used {
		return min(n, len(p.fresh)+len(p.clean))
	}
	return min(n, len(p.fresh))
}

// Clean returns how many used processes are available.
func (p *Pool) Clean() int {
	env := p.env()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prune(env)
	return len(p.clean)
}

// Take returns n processes with the current environment. It takes broken processes first, then used processes if used is true,
// then ready processes, then starting processes, and starts new ones for the rest. grant is the quota of their cluster, or nil.
func (p *Pool) Take(n int, used bool, timeout time.Duration, grant *quota.Grant) (taken []*Process) {
	env := p.env()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.prune(env)
	takeFrom := func(list *[]*Process, suits func(*Process) bool) {
		*list = slices.DeleteFunc(*list, func(proc *Process) bool {
			if len(taken) == n || !suits(proc) {
				return false
			}
			taken = append(taken, proc)
			return true
		})
	}
	takeFrom(&p.fresh, (*Process).broken)
	takeFrom(&p.clean, func(*Process) bool { return used })
	takeFrom(&p.fresh, (*Process).Ready)
	takeFrom(&p.fresh, func(*Process) bool { return true })
	p.publish(grant)
	for len(taken) < n {
		taken = append(taken, p.startFresh(env, timeout))
	}
	for _, proc := range taken {
		proc.taken.Store(true)
	}
	return taken
}

// maxServed is how many tests Process.Served remembers.
const maxServed = 3

// Return takes back a process that has run no function. If a test has used it, and it was found
// clean, servedBy names that test.
func (p *Pool) Return(proc *Process, servedBy ...string) {
	proc.handler.Store(nil)
	proc.taken.Store(false)
	served := slices.Concat(proc.Served, servedBy)
	proc.Served = served[max(0, len(served)-maxServed):]
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed || proc.Dedicated || proc.dead():
		p.discard(proc)
		return
	case len(served) > 0:
		p.clean = append(p.clean, proc)
	default:
		p.fresh = append(p.fresh, proc)
	}
	p.publish(nil)
}

// Await returns when every fresh process is ready or has failed, or with ctx's error.
func (p *Pool) Await(ctx context.Context) error {
	p.Flush()
	p.mu.Lock()
	fresh := slices.Clone(p.fresh)
	p.mu.Unlock()
	for _, proc := range fresh {
		select {
		case <-proc.settled:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Clear kills all processes of the pool, in the background.
func (p *Pool) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.discard(slices.Concat(p.fresh, p.clean)...)
	p.fresh, p.clean = nil, nil
}

// Close kills the fresh processes, and calls stop for each used process, which may have cleanups to run. It returns when all
// have exited. Processes that are returned later are killed.
func (p *Pool) Close(stop func(*Process)) {
	p.mu.Lock()
	p.discard(p.fresh...)
	for _, proc := range p.clean {
		p.background.Go(func() { stop(proc) })
	}
	p.fresh, p.clean, p.closed = nil, nil, true
	p.mu.Unlock()
	p.background.Wait()
	p.assertions.Close()
}
