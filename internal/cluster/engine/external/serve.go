package external

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/sockets"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Backend is the part that an engine implements: [Containers] or [Pods]. It is safe for concurrent use. Its errors are shown to
// users; a *Problem decides the diagnosis.
type Backend interface {
	// Close removes all resources of the run. It may be called more than once.
	Close() error
}

// Pods is a Backend that creates pods.
type Pods interface {
	Backend
	// Pod creates a pod, and returns when its program has been started. From then on the program's standard input and output are
	// the stream, which Pod closes when the program has exited.
	Pod(ctx context.Context, r PodRequest, stream net.Conn) (Pod, error)
	// Why says why a pod has ended, as far as that is known.
	Why(ctx context.Context, pod string) string
}

// Containers is a Backend that creates containers on this machine.
type Containers interface {
	Backend
	Image(ctx context.Context, name string, say func(string)) (Image, error)
	Join(ctx context.Context, nodes int) (Network, error)
	Leave(nodes []string)
	Prepare(ctx context.Context, d Directory) error
	Discard(ctx context.Context, dir string) error
	Run(ctx context.Context, c Command) (Process, error)

	Build(ctx context.Context, r BuildRequest, say func(string)) (Image, error)
	Wire(ctx context.Context, w Wiring) error
	Dial(ctx context.Context, addr netip.AddrPort) (net.Conn, error)
	Sockets(ctx context.Context, container netip.Addr) ([]sockets.Entry, error)
	ReadFile(ctx context.Context, r FileRequest) ([]byte, error) // fs.ErrNotExist if there is none
	WriteFile(ctx context.Context, r FileRequest) error
	Survey(ctx context.Context, remove bool) (Survey, error)
}

// A Process is a process that runs in a container.
type Process interface {
	PID() int
	Act(ctx context.Context, act string) error // see ActRequest; os.ErrProcessDone if the process has exited
	Wait() diagnostics.Exit
}

// Main is the whole main function of an engine's program. open begins to serve the run whose
// locked directory it is given, and removes what dead runs have left.
func Main(name string, open func(ctx context.Context, run string) (Backend, error)) {
	if len(os.Args) > 1 {
		fmt.Fprintf(os.Stderr, "%s starts nodes for tests. It has no arguments: dist starts it when a test needs it.\n", name)
		os.Exit(2)
	}
	stream, err := net.FileConn(os.Stdin)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: standard input is not a socket: dist starts this program when a test needs it\n", name)
		os.Exit(2)
	}
	os.Stdin.Close()
	if err := serve(stream, name, open); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// A server is the engine's side of a connection.
type server struct {
	backend   Backend
	conn      *wire.Conn
	seq       atomic.Uint64
	processes sync.Map // from uint64 to Process
	passing   sync.Mutex
}

func serve(stream net.Conn, name string, open func(context.Context, string) (Backend, error)) error {
	var g greeting
	if err := wire.Greeted(stream, &g); err != nil {
		return fmt.Errorf("read the client's handshake: %w", err)
	}
	w := welcome{Protocol: Protocol, Module: wire.ModuleVersion()}
	s := &server{}
	if g.Protocol != Protocol {
		w.Refused = mismatch("the test binary", g.Protocol, g.Module)
	} else if b, err := open(context.Background(), g.Run); err != nil {
		w.Refused = problem(err)
	} else {
		s.backend = b
	}
	if err := wire.Greet(stream, w); err != nil || w.Refused != nil {
		if s.backend != nil {
			s.backend.Close()
		}
		return err
	}
	s.conn = wire.New(stream, s.handle)
	asked := make(chan os.Signal, 1)
	signal.Notify(asked, syscall.SIGTERM, os.Interrupt)
	go func() {
		<-asked
		s.conn.Close()
	}()
	s.conn.Serve()
	return s.backend.Close()
}

func (s *server) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	switch b := s.backend.(type) {
	case Containers:
		return s.containers(ctx, b, method, body)
	case Pods:
		return s.pods(ctx, b, method, body)
	}
	return nil, fmt.Errorf("%T makes neither containers nor pods", s.backend)
}

func (s *server) pods(ctx context.Context, b Pods, method string, body []byte) ([]byte, error) {
	switch method {
	case methodPod:
		return handle(ctx, body, func(ctx context.Context, r PodRequest) (Pod, error) {
			stream, pass, err := passable()
			if err != nil {
				return Pod{}, err
			}
			p, err := b.Pod(ctx, r, stream)
			if err != nil {
				stream.Close()
				pass.Close()
				return Pod{}, err
			}
			p.Stream = s.seq.Add(1)
			return p, s.pass(p.Stream, pass)
		})
	case methodWhy:
		return handle(ctx, body, func(ctx context.Context, pod string) (string, error) { return b.Why(ctx, pod), nil })
	case methodClose:
		return handle(ctx, body, func(context.Context, nothing) (nothing, error) { return nothing{}, b.Close() })
	}
	return nil, fmt.Errorf("the pod engine does not support the request %q", method)
}

func (s *server) containers(ctx context.Context, b Containers, method string, body []byte) ([]byte, error) {
	switch method {
	case methodImage:
		return handle(ctx, body, func(ctx context.Context, r ImageRequest) (Image, error) {
			return b.Image(ctx, r.Name, s.sayer(r.Say))
		})
	case methodJoin:
		return handle(ctx, body, func(ctx context.Context, r JoinRequest) (Network, error) { return b.Join(ctx, r.Nodes) })
	case methodLeave:
		return handle(ctx, body, func(_ context.Context, r LeaveRequest) (nothing, error) {
			b.Leave(r.Nodes)
			return nothing{}, nil
		})
	case methodPrepare:
		return handle(ctx, body, func(ctx context.Context, d Directory) (nothing, error) { return nothing{}, b.Prepare(ctx, d) })
	case methodDiscard:
		return handle(ctx, body, func(ctx context.Context, r DiscardRequest) (nothing, error) {
			return nothing{}, b.Discard(ctx, r.Dir)
		})
	case methodRun:
		return handle(ctx, body, s.run)
	case methodAct:
		return handle(ctx, body, func(ctx context.Context, r ActRequest) (Acted, error) {
			p, ok := s.processes.Load(r.Process)
			if !ok {
				return Acted{Ended: true}, nil
			}
			err := p.(Process).Act(ctx, r.Act)
			if errors.Is(err, os.ErrProcessDone) {
				return Acted{Ended: true}, nil
			}
			return Acted{}, err
		})
	case methodClose:
		return handle(ctx, body, func(context.Context, nothing) (nothing, error) { return nothing{}, b.Close() })
	}
	return s.services(ctx, b, method, body)
}

// sayer returns a function that sends progress messages with a number to the test side.
func (s *server) sayer(number uint64) func(string) {
	return func(text string) {
		if number != 0 {
			s.tell(methodSay, Saying{number, text})
		}
	}
}

func (s *server) run(ctx context.Context, c Command) (Started, error) {
	p, err := s.backend.(Containers).Run(ctx, c)
	if err != nil {
		return Started{}, err
	}
	id := s.seq.Add(1)
	s.processes.Store(id, p)
	go func() {
		exit := p.Wait()
		s.processes.Delete(id)
		s.tell(methodEnded, Ending{id, exit})
	}()
	return Started{id, p.PID()}, nil
}

// tell sends a message to the test side, which may be gone.
func (s *server) tell(method string, v any) {
	wire.Ask[nothing](context.Background(), s.conn, method, v)
}
