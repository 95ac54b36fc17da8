package supervisor

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A machine simulates a program and its disk. It is the Runner, the Disk and the Listener of one
// node, and knows the truth about each exit.
type machine struct {
	mu        sync.Mutex
	rand      *rand.Rand
	processes []*fakeProcess // by PID
	damaged   bool
	faults    []volume.Fault
	hits      map[int]int64
	crashes   []volume.Crash
	published map[int][]Verdict // by PID
}

// A fakeProcess is guarded by the mutex of its machine.
type fakeProcess struct {
	mu   *sync.Mutex
	pid  int
	done chan struct{}

	ready     bool
	stopping  bool // it has received its stop signal
	killed    bool // dist has sent SIGKILL, perhaps too late
	diskError bool
	status    diagnostics.Exit
	truth     Verdict // "" while it runs
}

// exit ends the process unless it has ended. The engine notices that after a delay.
func (p *fakeProcess) exit(s diagnostics.Exit, truth Verdict, delay time.Duration) {
	if p.truth != "" {
		return
	}
	if truth.IsCrash() && p.diskError {
		truth = Tolerated
	}
	p.status, p.truth = s, truth
	if delay == 0 {
		// In a synctest bubble of Go 1.26, a timer that is already due can crash the race detector.
		go close(p.done)
		return
	}
	time.AfterFunc(delay, func() { close(p.done) })
}

func (p *fakeProcess) PID() int               { return p.pid }
func (p *fakeProcess) Conn() *wire.Conn       { return nil }
func (p *fakeProcess) LogFile() string        { return "" }
func (p *fakeProcess) LogFrom() int64         { return 0 }
func (p *fakeProcess) Done() <-chan struct{}  { return p.done }
func (p *fakeProcess) Exit() diagnostics.Exit { return p.status }
func (p *fakeProcess) Kill() error            { return errors.ErrUnsupported }
func (p *fakeProcess) Interrupt(string) error { return errors.ErrUnsupported }
func (p *fakeProcess) Pause() error           { return p.Resume() }

func (p *fakeProcess) Resume() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.truth != "" {
		return os.ErrProcessDone
	}
	return nil
}

// do calls f with the machine locked.
func (m *machine) do(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// delay is coarse, so that many things happen at the same instant. m.mu is held.
func (m *machine) delay() time.Duration { return time.Duration(m.rand.IntN(4)) * time.Millisecond }

func (m *machine) pause() {
	var d time.Duration
	m.do(func() { d = m.delay() })
	time.Sleep(d)
}

// mishap makes something happen to the running process, if there is one.
func (m *machine) mishap() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.processes) == 0 {
		return
	}
	p := m.processes[len(m.processes)-1]
	switch what := m.rand.IntN(6); {
	case p.truth != "":
	case what == 0 && p.stopping:
		p.exit(signal("segmentation fault"), CrashedStopping, m.delay())
	case what == 0:
		p.exit(signal("segmentation fault"), Crashed, m.delay())
	case what == 1:
		m.crashes = append(m.crashes, volume.Crash{PID: p.pid})
		p.exit(signal("killed"), Injected, m.delay())
	case what == 2 && m.faults != nil:
		m.hits[m.faults[0].ID]++
		p.diskError = true
	}
}

func (m *machine) Start(_ context.Context, l Launch) (Started, error) {
	var p *fakeProcess
	m.do(func() {
		p = &fakeProcess{mu: &m.mu, pid: len(m.processes), done: make(chan struct{}), diskError: m.damaged}
		m.processes = append(m.processes, p)
	})
	l.Spawned(p)
	m.pause()
	m.do(func() { p.ready = p.truth == "" })
	if !p.ready {
		<-p.done
		return Started{Node: p}, errors.New("it exited before it was ready")
	}
	return Started{Node: p}, nil
}

func (m *machine) Stop(_ context.Context, process *Process, _ bool) (s Shutdown, _ error) {
	p := process.Node.(*fakeProcess)
	m.do(func() { s.Signal, s.Exiting, p.stopping = "SIGTERM", p.truth != "", true })
	m.pause()
	m.do(func() {
		if s.Forced = p.truth == "" && m.rand.IntN(4) == 0; s.Forced {
			p.exit(signal("killed"), Overdue, m.delay())
		}
		p.exit(status(m.rand.IntN(2)), Requested, m.delay())
	})
	<-p.done
	return s, nil
}

func (m *machine) Kill(process *Process) error {
	p := process.Node.(*fakeProcess)
	m.do(func() {
		p.killed = true
		p.exit(signal("killed"), Requested, m.delay())
	})
	<-p.done
	return nil
}

func (m *machine) Attach(context.Context, *Process) error    { return nil }
func (m *machine) Probe(_ context.Context, p *Process) error { return p.Node.Resume() }
func (m *machine) Traits() Traits                            { return Traits{Program: "kv"} }

func (m *machine) Exiting(_ context.Context, p *Process) bool { return p.Node.Resume() != nil }

func (m *machine) SetFaults(faults []volume.Fault) error {
	m.do(func() { m.faults = faults })
	return nil
}

func (m *machine) Hits(fault int) (hits int64, _ error) {
	m.do(func() { hits = m.hits[fault] })
	return hits, nil
}

func (m *machine) Crashes() (crashes []volume.Crash) {
	m.do(func() { crashes = m.crashes })
	return crashes
}

func (m *machine) ForgetCrashes()                       {}
func (m *machine) PowerOff(uint64) (volume.Lost, error) { return volume.Lost{}, nil }
func (m *machine) Await() error                         { return nil }

func (m *machine) Spawned(engine.Node)    {}
func (m *machine) Started(Started, error) {}

func (m *machine) Exited(e *Exit) {
	m.do(func() { m.published[e.PID] = append(m.published[e.PID], e.Verdict) })
}
