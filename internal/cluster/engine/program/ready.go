package program

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/runtime/diagnostics"
)

// The pause between two checks grows from minPause to maxPause. A fast program is found ready
// within milliseconds, and a slow program is not disturbed by many checks.
const (
	minPause     = 2 * time.Millisecond
	maxPause     = 50 * time.Millisecond
	maxExecPause = 500 * time.Millisecond // a command costs more than a connection
)

// attempt is how long the first check waits for its answer. A lost answer must not use up all the
// time.
const (
	attempt     = 2 * time.Second
	execAttempt = 10 * time.Second
)

// A hopeless error does not go away by waiting.
type hopeless struct{ error }

func (h hopeless) Unwrap() error { return h.error }

// A check tells whether one node is ready.
type check struct {
	ready  *config.Ready
	addr   map[string]string // by port
	exec   engine.Command    // whose words are its Args
	engine engine.Engine
	dialer func(ctx context.Context, network, addr string) (net.Conn, error) // from where the node is; nil: from this process
	alone  bool                                                              // nobody but the node can have its addresses
	log    *matcher                                                          // its file is known only when the node runs

	health   bool                   // exec is the HEALTHCHECK of the image
	postgres func(addr string) bool // whether PostgreSQL may listen there; nil: nowhere
	executed bool                   // a check has got as far as running exec

	// plan sets these.
	what  string // what is asked, for messages: "GET http://127.0.0.1:80/health"
	addrs []string
	probe func(ctx context.Context) error
}

// check returns the check for a node. The node's log can be used only during the start.
func (s *Spec) check(e engine.Engine, x *config.Expanded, starts bool) *check {
	c := &check{ready: &s.Program.Ready, addr: s.node().Listen, engine: e, dialer: s.dialer(), alone: s.Host != nil || s.Away != nil || s.Program.Image != ""}
	c.exec, _ = s.beside(x, x.Ready) // the start has told what is wrong with the user
	switch r := c.ready; {
	case r.Log != "": // only the log decides, so later checks must not be stricter
		if starts {
			c.log = &matcher{pattern: regexp.MustCompile(r.Log)}
		}
	case r.HTTP+r.HTTPS+r.TCP+r.GRPC+r.MongoDB == "" && r.Exec == nil && len(s.Executable.Health) > 0:
		c.health, c.exec.Args, c.exec.Container.Probe = true, s.Executable.Health, true
		fallthrough
	default:
		c.postgres = s.isPostgres
	}
	c.plan(s.Program.Ports)
	return c
}

// dialer reaches what the node binds; nil: this process does.
func (s *Spec) dialer() func(ctx context.Context, network, addr string) (net.Conn, error) {
	switch {
	case s.Dial != nil:
		return s.Dial
	case s.Host != nil:
		return s.Host.Dial
	case s.Away != nil:
		return s.Away.Dial
	}
	return nil
}

// plan chooses the kind of check.
func (c *check) plan(ports []string) {
	r := c.ready
	one := func(port string) string {
		addr := c.addr[port]
		c.addrs = []string{addr}
		return addr
	}
	switch {
	case r.HTTP != "":
		addr := one(r.HTTP)
		c.what = "GET http://" + addr + r.Path
		c.probe = func(ctx context.Context) error { return c.askHTTP(ctx, addr, r.Path) }
	case r.HTTPS != "":
		addr := one(r.HTTPS)
		c.what = "GET https://" + addr + r.Path
		c.probe = func(ctx context.Context) error { return c.askHTTPS(ctx, addr, r.Path) }
	case r.GRPC != "":
		addr := one(r.GRPC)
		c.what = "grpc.health.v1.Health/Check of " + addr
		c.probe = func(ctx context.Context) error { return c.askGRPC(ctx, addr, r.GRPC) }
	case r.MongoDB != "":
		addr := one(r.MongoDB)
		c.what = "that MongoDB at " + addr + " accepts writes"
		c.probe = func(ctx context.Context) error { return c.askMongoDB(ctx, addr) }
	case r.TCP != "":
		addr := one(r.TCP)
		c.what = "a connection to " + addr
		c.probe = func(ctx context.Context) error { return c.accepts(ctx, addr) }
	case r.Exec != nil:
		c.what = "exit status 0 of " + shell(c.exec.Args[0], c.exec.Args[1:])
		c.probe = c.run
	case c.log != nil:
		c.what = "a line of its output that matches " + r.Log
		c.probe = func(context.Context) error { return c.log.look() }
	case len(ports) > 0 && r.Log == "": // a port may be for UDP, or open only on a leader
		for _, port := range ports {
			c.addrs = append(c.addrs, c.addr[port])
		}
		c.what = "connections to " + strings.Join(c.addrs, ", ")
		c.probe = func(ctx context.Context) error {
			for _, addr := range c.addrs {
				if err := c.accepts(ctx, addr); err != nil {
					return err
				}
			}
			return nil
		}
	default:
		c.what = "that it runs"
		c.probe = func(context.Context) error { return nil }
	}
	if ports := c.probe; c.health {
		c.what += ", and exit status 0 of the image's HEALTHCHECK, which `ready` would replace: " + shell(c.exec.Args[0], c.exec.Args[1:])
		c.probe = func(ctx context.Context) error {
			if err := ports(ctx); err != nil {
				return err
			}
			if err := c.run(ctx); err != nil {
				return fmt.Errorf("the image's HEALTHCHECK: %w", err)
			}
			return nil
		}
	}
}

// once makes one check, and limits how long it waits for the answer: never to less than the
// configured timeout.
func (c *check) once(ctx context.Context) error {
	limit := attempt
	if c.ready.Exec != nil || c.health {
		limit = execAttempt
	}
	ctx, cancel := context.WithTimeout(ctx, max(limit, c.ready.Timeout))
	defer cancel()
	return c.probe(ctx)
}

// poll repeats the check until it succeeds or ctx ends. last is the error of the last check.
// final reports that no later check could succeed.
func (c *check) poll(ctx context.Context) (last error, final bool) {
	most, limit := maxPause, attempt
	switch {
	case c.ready.Exec != nil:
		limit = time.Hour // it may wait by itself
	case c.health:
		limit = execAttempt // it expects to be killed if it hangs
	}
	last = errNothing
	for pause := minPause; ; pause = min(pause*3/2, most) {
		asking, cancel := context.WithTimeout(ctx, limit)
		began := time.Now()
		err := c.probe(asking)
		cancel()
		if time.Since(began) >= limit-minPause { // the answer may be slow, not lost
			limit *= 2
		}
		if c.executed {
			most = maxExecPause
		}
		if err == nil {
			return nil, false
		}
		if h, ok := errors.AsType[hopeless](err); ok {
			if c.health {
				return err, true // which names the HEALTHCHECK
			}
			return h.error, true
		}
		// If ctx has interrupted the last check, the error before that says more.
		if deadline, ok := ctx.Deadline(); last == errNothing || ctx.Err() == nil && !(ok && time.Now().After(deadline)) {
			last = err
		}
		select {
		case <-ctx.Done():
			return last, false
		case <-time.After(pause):
		}
	}
}

// accepts checks that a port accepts connections, and that PostgreSQL does not refuse them afterwards.
func (c *check) accepts(ctx context.Context, addr string) error {
	if c.postgres != nil && c.postgres(addr) {
		return c.askPostgres(ctx, addr)
	}
	return c.connect(ctx, addr)
}

func (c *check) connect(ctx context.Context, addr string) error {
	conn, err := c.dial(ctx, addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// answered returns one of the addresses at which a process listens already, or "". If the
// node has a network of its own, or a container, nobody can listen there before the node does.
func (c *check) answered(ctx context.Context, addrs []string) string {
	if c.alone {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, addr := range addrs {
		if err := c.connect(ctx, addr); err == nil || errors.Is(err, errNoAnswer) {
			return addr
		}
	}
	return ""
}

// dial connects. Its error has the address and the plain reason.
func (c *check) dial(ctx context.Context, addr string) (net.Conn, error) {
	dial := (&net.Dialer{}).DialContext
	if c.dialer != nil { // from outside, a proxy of dist would accept every connection
		dial = c.dialer
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		err = fmt.Errorf("%s: %w", addr, plain(err))
		if errors.Is(err, syscall.ENETUNREACH) && loopback(addr) {
			return nil, hopeless{err} // its interface is down
		}
		return nil, err
	}
	// With a deadline of its own, the connection could fail before ctx.Err says why.
	context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	return conn, nil
}

// plain returns the innermost reason of a network error: "connection refused".
func plain(err error) error {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	if t, ok := errors.AsType[net.Error](err); ok && t.Timeout() {
		return errNoAnswer
	}
	if o, ok := errors.AsType[*net.OpError](err); ok {
		return o.Err
	}
	return err
}

var (
	errNothing  = errors.New("there was no response")
	errNoAnswer = errors.New("no response in time")
)

// run makes the check by the command of ready, or the HEALTHCHECK.
func (c *check) run(ctx context.Context) error {
	c.executed = true
	r, err := command(ctx, c.engine, c.exec)
	said := ""
	if n := len(r.said); n > 0 {
		said = ": " + r.said[n-1]
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%s had not ended%s", c.exec.Args[0], said)
	case err != nil:
		return hopeless{err} // it cannot be started
	case r.exit != diagnostics.Exit{}:
		return fmt.Errorf("%s: %s%s", c.exec.Args[0], r.exit.String(), said)
	}
	return nil
}

// A matcher looks for a line in a growing file.
type matcher struct {
	file    string
	pattern *regexp.Regexp
	offset  int64
	line    []byte // the last one, which may not be complete
	last    string // the last one that said something
}

// maxLine is how much of a line is kept.
const maxLine = 64 << 10

// look reads the new lines and matches them. It also matches an incomplete last line, because
// a program may print a prompt.
func (m *matcher) look() error {
	f, err := os.Open(m.file)
	if err != nil {
		return err
	}
	defer f.Close()
	buf := make([]byte, 32<<10)
	for {
		n, err := f.ReadAt(buf, m.offset)
		m.offset += int64(n)
		for _, part := range splitAfter(buf[:n]) {
			m.line = append(m.line, part[:min(len(part), max(0, maxLine-len(m.line)))]...)
			text := strings.TrimRight(string(m.line), "\r\n")
			if m.pattern.MatchString(text) {
				return nil
			}
			if strings.TrimSpace(text) != "" {
				m.last = text
			}
			if part[len(part)-1] == '\n' {
				m.line = m.line[:0]
			}
		}
		if n == 0 || err != nil {
			break
		}
	}
	if m.last == "" {
		return fmt.Errorf("the program has printed nothing, and no line that matches %s", m.pattern)
	}
	return fmt.Errorf("no line of its output matches %s; the last one is %.200q", m.pattern, m.last)
}

// splitAfter splits into lines that keep their ends.
func splitAfter(b []byte) (lines [][]byte) {
	for len(b) > 0 {
		i := strings.IndexByte(string(b), '\n') + 1
		if i == 0 {
			i = len(b)
		}
		lines = append(lines, b[:i])
		b = b[i:]
	}
	return lines
}
