package external

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/mux"
	"github.com/distkit/dist/internal/sys/sockets"
)

// Requests for the images, networks and files of containers.
const (
	methodBuild     = "engine.build"     // BuildRequest, Image
	methodWire      = "engine.wire"      // Wiring
	methodDial      = "engine.dial"      // netip.AddrPort, dialed
	methodSockets   = "engine.sockets"   // netip.Addr of a container, []sockets.Entry
	methodReadFile  = "engine.readfile"  // FileRequest, contents
	methodWriteFile = "engine.writefile" // FileRequest
	methodSurvey    = "engine.survey"    // bool: remove the leftovers, Survey
)

type (
	// A BuildRequest asks for the image of a Dockerfile.
	BuildRequest struct {
		Name                string // to tag it with
		Dockerfile, Context string // absolute paths on this machine
		Args                map[string]string
		Say                 uint64 // as in ImageRequest
	}
	// A Wiring describes how the nodes of a cluster reach each other, before any of them starts.
	Wiring struct {
		Hosts []Host
		// Relayed asks for a relay in each container's network namespace: a container then reaches
		// every Port.Addr, and this machine reaches the container at each of its Port.Behind.
		Relayed bool
		// Faults says that connections to a container's names have to pass through Port.Addr, too.
		Faults bool
	}
	// A Host is a node in a Wiring.
	Host struct {
		Names  []string   // the node's own name, then its group's name
		Addr   netip.Addr // of its container, from Network.Nodes; zero for a process
		Source netip.Addr // the address on this machine that its container's relayed connections come from
		Ports  []Port     // nil unless the wiring is relayed
	}
	// A Port is a port of a Host.
	Port struct {
		Addr   netip.AddrPort // the address that others dial, on this machine's loopback interface
		Behind netip.AddrPort // the address that links forward to, also on that interface
		Number uint16         // the port that a container binds
	}
	// A FileRequest names a file of a node.
	FileRequest struct {
		Dir, Name string // the node's directory, and a name that is relative to Dir or absolute
		Data      []byte // to write
		Perm      fs.FileMode
	}
	// A Survey is what an engine finds at its daemon.
	Survey struct {
		Daemon    string   // "Docker 28.2.2 at unix:///var/run/docker.sock"
		Leftovers []string // of dead runs: "container 4f2a9c1b7d3e", "volume …", "network …"
	}

	dialed struct {
		Stream uint64
		Errno  int // why the dial has failed; 0 if it has succeeded
	}
	contents struct {
		Data    []byte
		Missing bool
	}
)

// services answers the requests of this file.
func (s *server) services(ctx context.Context, b Containers, method string, body []byte) ([]byte, error) {
	switch method {
	case methodBuild:
		return handle(ctx, body, func(ctx context.Context, r BuildRequest) (Image, error) { return b.Build(ctx, r, s.sayer(r.Say)) })
	case methodWire:
		return handle(ctx, body, func(ctx context.Context, w Wiring) (nothing, error) { return nothing{}, b.Wire(ctx, w) })
	case methodDial:
		return handle(ctx, body, s.dial)
	case methodSockets:
		return handle(ctx, body, b.Sockets)
	case methodReadFile:
		return handle(ctx, body, func(ctx context.Context, r FileRequest) (contents, error) {
			data, err := b.ReadFile(ctx, r)
			if errors.Is(err, fs.ErrNotExist) {
				return contents{Missing: true}, nil
			}
			return contents{Data: data}, err
		})
	case methodWriteFile:
		return handle(ctx, body, func(ctx context.Context, r FileRequest) (nothing, error) { return nothing{}, b.WriteFile(ctx, r) })
	case methodSurvey:
		return handle(ctx, body, b.Survey)
	}
	return nil, fmt.Errorf("the container engine does not support the request %q", method)
}

func (s *server) dial(ctx context.Context, addr netip.AddrPort) (dialed, error) {
	conn, err := s.backend.(Containers).Dial(ctx, addr)
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return dialed{Errno: int(errno)}, nil
	}
	if err != nil {
		return dialed{}, err
	}
	stream, pass, err := passable()
	if err != nil {
		conn.Close()
		return dialed{}, err
	}
	go mux.Join(stream, conn)
	d := dialed{Stream: s.seq.Add(1)}
	return d, s.pass(d.Stream, pass)
}

// Build returns the image of a Dockerfile. say and the error are as with [Engine.Image].
func (e *Engine) Build(ctx context.Context, r BuildRequest, say func(string)) (Image, error) {
	number, done := e.listen(say)
	defer done()
	r.Say = number
	return request[Image](ctx, e, methodBuild, "build "+r.Dockerfile, r)
}

// Wire connects the nodes of a cluster whose containers have addresses from [Engine.Join].
func (e *Engine) Wire(ctx context.Context, w Wiring) error {
	_, err := request[nothing](ctx, e, methodWire, "connect the containers of a cluster", w)
	return err
}

// Dial connects through its relay to an address that a container binds. If nothing listens there, the error is
// syscall.ECONNREFUSED.
func (e *Engine) Dial(ctx context.Context, _, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	if err != nil {
		return nil, err
	}
	c, err := e.open(ctx)
	if err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	// The request outlives ctx: the program may have passed a stream already, and only its answer
	// says which one to close.
	asking, giveUp := context.WithCancel(context.WithoutCancel(ctx))
	var conn net.Conn
	done := make(chan error)
	go func() {
		defer giveUp()
		var err error
		conn, err = c.dial(asking, to)
		select {
		case done <- err:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case err := <-done:
		return conn, err
	case <-ctx.Done():
		time.AfterFunc(actTime, giveUp)
		return nil, ctx.Err()
	}
}

func (c *connection) dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	const op = "connect to a container"
	d, err := call[dialed](ctx, c.conn, methodDial, op, to)
	switch {
	case err != nil:
		return nil, err
	case d.Errno != 0:
		return nil, os.NewSyscallError("connect", syscall.Errno(d.Errno))
	}
	return c.passed(op, d.Stream)
}

// Sockets lists the sockets of a relayed container. It returns nil if they cannot be listed.
func (e *Engine) Sockets(container netip.Addr) (all []sockets.Entry) {
	e.quietly(func(ctx context.Context, c *connection) (err error) {
		all, err = call[[]sockets.Entry](ctx, c.conn, methodSockets, "list the sockets of a container", container)
		return err
	})
	return all
}

// ReadFile implements engine.FileEngine.
func (e *Engine) ReadFile(ctx context.Context, d engine.Directory, name string) ([]byte, error) {
	c, err := request[contents](ctx, e, methodReadFile, "read a file in a container", FileRequest{Dir: d.Path, Name: name})
	if c.Missing {
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.ENOENT}
	}
	return c.Data, err
}

// WriteFile implements engine.FileEngine.
func (e *Engine) WriteFile(ctx context.Context, d engine.Directory, name string, data []byte, perm fs.FileMode) error {
	_, err := request[nothing](ctx, e, methodWriteFile, "write a file in a container", FileRequest{d.Path, name, data, perm})
	return err
}

// Survey describes the daemon and what dead runs have left there, and removes those leftovers if remove is set.
func (e *Engine) Survey(ctx context.Context, remove bool) (Survey, error) {
	return request[Survey](ctx, e, methodSurvey, "look for containers that are left over", remove)
}
