package podnode

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/mux"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A pod is the test side of an agent.
type pod struct {
	engine  *Engine
	number  int
	ready   chan struct{} // closed when the following fields are set
	err     error
	made    Pod
	addr    string // the address at which other agents reach the agent
	mux     *mux.Mux
	control *wire.Conn

	mu        sync.Mutex
	processes map[uint64]*node
	copies    map[string]*copying // by hash
	meshes    []*mesh             // the meshes of this process that may receive datagrams from this pod

	clusters int // the number of clusters that have nodes in this pod; guarded by engine.mu
}

// A copying is the transfer of one file. It has ended when done is closed.
type copying struct {
	done chan struct{}
	err  error
}

// sendTime is how long it may take to send this binary to a pod.
const sendTime = 2 * time.Minute

// begin creates the pod.
func (p *pod) begin(dir string) {
	defer close(p.ready)
	p.err = p.start(dir)
	if p.err != nil && p.made.Stream != nil {
		p.made.Stream.Close()
	}
}

func (p *pod) start(dir string) (err error) {
	ctx := context.Background()
	if p.made, err = p.engine.provider.Pod(ctx, dir); err != nil {
		return err
	}
	slow := time.AfterFunc(sendTime, func() { p.made.Stream.Close() })
	first := make([]byte, len(present))
	_, err = io.ReadFull(p.made.Stream, first)
	switch {
	case !slow.Stop():
		return p.failed("start the agent in a pod", fmt.Errorf("it has sent no output for %v", sendTime))
	case err != nil || string(first) != present:
		return p.failed("start the agent in a pod", errors.Join(err, fmt.Errorf("it has said %q", first)))
	}
	stream, err := decrypted(p.made.Stream)
	if err != nil {
		return p.failed("talk to a pod", err)
	}
	p.mux = mux.New(stream, 1, p.accept)
	go p.mux.Watch()
	go p.mux.Serve()
	control, err := openStream(p.mux, opening{Kind: kindControl})
	if err != nil {
		return p.failed("talk to a pod", err)
	}
	p.control = wire.New(control, p.handle)
	go p.control.Serve()
	ctx, cancel := context.WithTimeout(ctx, sendTime)
	defer cancel()
	h, err := call[hello](ctx, p.control, methodHello, hello{Secret: p.engine.secret, Args: os.Args[1:]})
	if err != nil {
		return p.failed("talk to a pod", err)
	}
	p.addr = h.Addr
	go p.watch()
	return nil
}

func (p *pod) isLost() bool {
	select {
	case <-p.ready:
		return p.err != nil || p.mux.Ended()
	default:
		return false
	}
}

// failed returns the error of an operation that has lost the pod.
func (p *pod) failed(op string, err error) error {
	if why := p.made.Lost(); why != "" {
		err = fmt.Errorf("pod %s: %s", p.made.Name, why)
	}
	return &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhasePrepare, Code: diagnostics.NodePodGone, Op: op, Err: err}}
}

// gone returns err, or an error that says what happened to the pod if err means that the connection to it has ended.
func (p *pod) gone(op string, err error) error {
	if errors.Is(err, wire.ErrClosed) || errors.Is(err, io.ErrClosedPipe) {
		return p.failed(op, err)
	}
	return err
}

// watch waits until the pod is gone, and then marks its nodes as killed.
func (p *pod) watch() {
	<-p.mux.Done()
	p.control.Close()
	p.mu.Lock()
	var nodes []*node
	for _, n := range p.processes {
		nodes = append(nodes, n)
	}
	p.mu.Unlock()
	why := ""
	if len(nodes) > 0 {
		why = p.made.Lost()
	}
	for _, n := range nodes {
		fmt.Fprintf(n.file, "%s%s: %s\n", diagnostics.PodGone, p.made.Name, why)
		n.finish(diagnostics.Exit{Code: -1, Signal: "killed"})
	}
}

func (p *pod) handle(_ context.Context, method string, body []byte) ([]byte, error) {
	process := func(id uint64) *node {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.processes[id]
	}
	switch method {
	case methodSaid:
		s, err := wire.Unmarshal[said](body)
		if n := process(s.Process); err == nil && n != nil {
			to := n.file
			if s.Stderr {
				to = n.stderr
			}
			to.Write(s.Text)
		}
		return nil, err
	case methodEnded:
		e, err := wire.Unmarshal[ended](body)
		if n := process(e.Process); err == nil && n != nil {
			n.finish(e.Exit)
		}
		return nil, err
	}
	return nil, fmt.Errorf("the test process does not support the request %q", method)
}

// accept serves a stream that the agent opens: a connection to a port of this machine, or a stream of datagrams.
func (p *pod) accept(s net.Conn) {
	var o opening
	if wire.Greeted(s, &o) == nil {
		p.mu.Lock()
		i := slices.IndexFunc(p.meshes, func(m *mesh) bool { return m.Cluster == o.Cluster })
		var m *mesh
		if i >= 0 {
			m = p.meshes[i]
		}
		p.mu.Unlock()
		if m != nil && (o.Kind == kindDatagrams || o.Kind == kindDial && m.mayReach(o.Addr)) {
			m.accept(s, o)
			return
		}
	}
	s.Close()
}

// sums caches the hashes of files, which do not change while they are running.
type sums struct {
	mu    sync.Mutex
	known map[string]file
}

func (s *sums) of(path string) (file, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	info, err := os.Stat(path)
	if err != nil {
		return file{}, err
	}
	key := fmt.Sprint(path, info.Size(), info.ModTime().UnixNano())
	if f, ok := s.known[key]; ok {
		return f, nil
	}
	r, err := os.Open(path)
	if err != nil {
		return file{}, err
	}
	defer r.Close()
	h := sha256.New()
	size, err := io.Copy(h, r)
	if err != nil {
		return file{}, err
	}
	if s.known == nil {
		s.known = make(map[string]file)
	}
	f := file{hex.EncodeToString(h.Sum(nil)), size}
	s.known[key] = f
	return f, nil
}

// copy copies a file of this machine to the pod, unless it is already there.
func (p *pod) copy(ctx context.Context, path string) (*file, error) {
	f, err := p.engine.sums.of(path)
	if err != nil {
		return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Op: "read " + path, Path: path, Err: err}}
	}
	p.mu.Lock()
	if p.copies == nil {
		p.copies = make(map[string]*copying)
	}
	c := p.copies[f.Hash]
	if c == nil {
		c = &copying{done: make(chan struct{})}
		p.copies[f.Hash] = c
		go func() {
			defer close(c.done)
			if c.err = p.send(path, f); c.err != nil { // the next node tries again
				p.mu.Lock()
				defer p.mu.Unlock()
				delete(p.copies, f.Hash)
			}
		}()
	}
	p.mu.Unlock()
	select {
	case <-c.done:
		return &f, c.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *pod) send(path string, f file) error {
	r, err := os.Open(path)
	if err != nil {
		return err
	}
	defer r.Close()
	s, err := openStream(p.mux, opening{Kind: kindFile, File: &f})
	if err != nil {
		return err
	}
	defer s.Close()
	_, err = io.Copy(s, r)
	return err
}
