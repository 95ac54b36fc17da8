package api_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/testenv"
)

// A session is a connection of the test to a node's mesh, which echoes lines.
type session struct {
	net.Conn
	t     *testing.T
	lines *bufio.Reader
}

func open(t *testing.T, network, addr string) *session {
	t.Helper()
	conn, err := net.Dial(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &session{conn, t, bufio.NewReader(conn)}
}

// wantNoConnection checks that a dial hangs.
func wantNoConnection(t *testing.T, addr string) {
	t.Helper()
	conn, err := net.DialTimeout("tcp", addr, 30*time.Millisecond)
	if err == nil {
		conn.Close()
	}
	if timeout := net.Error(nil); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Fatalf("the dial has returned %v, want a timeout", err)
	}
}

func (s *session) say(text string) *session {
	fmt.Fprintln(s, text) // an error shows in what is read
	return s
}

// hears checks the next line.
func (s *session) hears(want string) *session {
	s.t.Helper()
	s.SetReadDeadline(time.Now().Add(time.Minute))
	if got, err := s.lines.ReadString('\n'); got != want+"\n" {
		s.t.Fatalf("read %q, %v; want %q", got, err, want)
	}
	return s
}

func (s *session) echoes(text string) *session {
	s.t.Helper()
	return s.say(text).hears(text)
}

// fails checks that the next read has an error, and no data, within a time.
func (s *session) fails(want error, within time.Duration) *session {
	s.t.Helper()
	s.SetReadDeadline(time.Now().Add(within))
	if got, err := s.lines.ReadString('\n'); got != "" || !errors.Is(err, want) {
		s.t.Fatalf("read %q, %v; want %v", got, err, want)
	}
	return s
}

func (s *session) hangs() *session {
	s.t.Helper()
	return s.fails(os.ErrDeadlineExceeded, 30*time.Millisecond)
}

func (s *session) isReset() {
	s.t.Helper()
	s.fails(syscall.ECONNRESET, time.Minute)
}

func awaitArrival(t *testing.T, n *dist.Node, texts ...string) {
	t.Helper()
	for _, text := range texts {
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			if !call(t, n, received, text) {
				t.Errorf("%q has not arrived at %s", text, n.Name())
			}
		})
	}
}

func wantNoArrival(t *testing.T, n *dist.Node, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if call(t, n, received, text) {
			t.Errorf("%q has arrived at %s", text, n.Name())
		}
	}
}

// The group's name must not be confused with the client.
//
//dist:nodes=1 ports=tcp group=client
func TestClientLosesReplies(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	link, addr := c.Client().Link(n), n.Addr("tcp")
	for i, heal := range []func() error{c.Heal, c.Group("client").Heal, link.Heal, link.Replies().Heal, link.Both().Heal} {
		pooled := open(t, "tcp", addr).echoes("before")
		link.Replies().Sever()
		pooled.say(fmt.Sprint("pooled ", i))
		fresh := open(t, "tcp", addr).say(fmt.Sprint("fresh ", i))
		awaitArrival(t, n, fmt.Sprint("pooled ", i), fmt.Sprint("fresh ", i))
		pooled.hangs()
		fresh.hangs()
		heal()
		pooled.isReset()
		fresh.isReset()
	}
	wantFaults(t, c, "["+strings.TrimSpace(strings.Repeat("{sever [client-1 client] 2} ", 5))+"]")

	link.Both().Replies().Cut()
	late := open(t, "tcp", addr).say("late")
	awaitArrival(t, n, "late")
	late.hangs()
	link.Heal()
	late.hears("late")
}

//dist:nodes=1 ports=tcp
func TestClientLink(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	link, addr := c.Client().Link(n), n.Addr("tcp")

	pooled := open(t, "tcp", addr).echoes("before")
	fresh := open(t, "tcp", addr)
	link.Cut()
	pooled.say("held").hangs()
	fresh.say("waiting").hangs()
	wantNoArrival(t, n, "held", "waiting")
	c.Heal()
	pooled.hears("held")
	fresh.hears("waiting")

	link.Reset()
	pooled.isReset()
	fresh.isReset()

	pooled = open(t, "tcp", addr).echoes("again")
	link.Sever()
	pooled.say("lost").hangs()
	c.Heal()
	pooled.isReset()
	pooled = open(t, "tcp", addr).echoes("once more")
	wantNoArrival(t, n, "lost")

	takes := func(least time.Duration, text string) {
		t.Helper()
		began := time.Now()
		if pooled.echoes(text); time.Since(began) < least {
			t.Errorf("the answer came after %v, want %v at least", time.Since(began), least)
		}
		c.Heal()
	}
	link.Both().Delay(20*time.Millisecond, 0)
	takes(40*time.Millisecond, "slow")
	link.Replies().Bandwidth(100_000)
	takes(40*time.Millisecond, strings.Repeat("x", 6000))
	wantFaults(t, c, "[{cut [client node-1] 2} {reset [client node-1] 2} {sever [client node-1] 1} {delay [client node-1] 1} {bandwidth [node-1 client] 1}]")
}

// A connection counts as open once its dial has returned, whether or not the proxy has seen it.
//
//dist:nodes=1 ports=tcp
func TestClientResetAtOnce(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	for range 20 {
		s := open(t, "tcp", n.Addr("tcp"))
		c.Client().Link(n).Sever()
		s.say("lost")
		c.Heal()
		s.isReset()
	}
	wantNoArrival(t, n, "lost")
}

func echoDatagrams(ctx context.Context, _ struct{}) (struct{}, error) {
	theMesh = &mesh{got: make(map[string]bool), heard: make(chan struct{})}
	conn, err := dist.Self(ctx).ListenPacket("udp")
	if err != nil {
		return struct{}{}, err
	}
	go func() {
		for buf := make([]byte, 100); ; {
			size, from, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			theMesh.note(func() { theMesh.got[strings.TrimSpace(string(buf[:size]))] = true })
			conn.WriteTo(buf[:size], from)
		}
	}()
	return struct{}{}, nil
}

// fireAndForget closes its socket before a proxy can see whose it is.
func fireAndForget(_ context.Context, addrAndText [2]string) (struct{}, error) {
	conn, err := net.Dial("udp", addrAndText[0])
	if err == nil {
		fmt.Fprintln(conn, addrAndText[1])
		conn.Close()
	}
	return struct{}{}, err
}

//dist:nodes=2 ports=udp
func TestClientDatagrams(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, echoDatagrams, struct{}{})
	link, addr := c.Client().Link(n), n.Addr("udp")
	s := open(t, "udp", addr).echoes("before")

	link.Replies().Sever()
	s.say("unanswered")
	wantFaults(t, c, "[{sever [node-1 client] 1}]")
	awaitArrival(t, n, "unanswered")
	c.Heal()

	link.Loss(1)
	s.say("dropped")
	c.Heal()

	link.Cut()
	s.say("cut")
	fireAndForget(t.Context(), [2]string{addr, "forgotten"})
	wantFaults(t, c, "[{sever [node-1 client] 1} {loss [client node-1] 1} {cut [client node-1] 2}]")
	if nettrace.Available() == nil {
		call(t, c.Node(1), fireAndForget, [2]string{addr, "of a node"})
		awaitArrival(t, n, "of a node")
	}
	c.Heal()
	s.echoes("after")
	wantNoArrival(t, n, "dropped", "cut", "forgotten")
}

// askOnce has a line echoed on a connection of its own.
func askOnce(_ context.Context, addr string) (string, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	fmt.Fprintln(conn, "of a node")
	return bufio.NewReader(conn).ReadString('\n')
}

// A node that dials the same address does not open the link, neither for sockets that are closed at once nor for dials.
//
//dist:nodes=2 ports=tcp
func TestClientClosesAtOnce(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	var sessions []*session
	for range 50 {
		sessions = append(sessions, open(t, "tcp", n.Addr("tcp")))
	}
	c.Client().Link(n).Sever()
	call(t, c.Node(1), askOnce, n.Addr("tcp"))
	for _, s := range sessions {
		s.say("lost").Close()
	}
	wantFaults(t, c, "[{sever [client node-1] 50}]")
	wantNoConnection(t, n.Addr("tcp"))
	c.Heal()
	wantNoArrival(t, n, "lost")
}

//dist:nodes=1 ports=tcp
func TestClientIdleLosesNoReply(t *testing.T) {
	t.Parallel()
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	idle := open(t, "tcp", n.Addr("tcp")).echoes("before")
	c.Client().Link(n).Replies().Sever()
	c.Heal()
	idle.isReset()
	wantFaults(t, c, "[{sever [node-1 client] 0}]")
}

// Faults between nodes and faults of the client neither reach nor end each other.
//
//dist:nodes=3 ports=tcp
func TestClientAndPartition(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	a, b := n.Node(0), n.Node(1)
	toA, toB := open(t, "tcp", a.Addr("tcp")).echoes("a"), open(t, "tcp", b.Addr("tcp")).echoes("b")
	n.Client().Link(a).Both().Cut()
	toA.say("held")
	n.want("")
	n.Partition(n.Nodes()[1:2])
	n.Isolate(b)
	toB.echoes("isolated")
	n.Links(n.Nodes(), n.Nodes()).Heal()
	toA.hangs()
	n.Isolate(a)
	n.Client().Link(a).Heal()
	toA.hears("held")
	n.want("0-1 0-2 1-0 2-0")
}

// A command that the test starts counts as the client. A command that runs on a node does not.
//
//dist:nodes=1 ports=tcp
func TestClientCommands(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip(err)
	}
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	script := `exec 3<>/dev/tcp/` + strings.Replace(n.Addr("tcp"), ":", "/", 1) + `; echo $0 >&3; head -1 <&3`
	c.Client().Link(n).Replies().Sever()

	done := make(chan error, 1)
	go func() { done <- exec.CommandContext(t.Context(), "bash", "-c", script, "command").Run() }()
	awaitArrival(t, n, "command")
	if out, err := n.Exec(t.Context(), "bash", "-c", script, "exec"); string(out) != "exec\n" {
		t.Errorf("Exec: %q, %v", out, err)
	}
	c.Heal()
	if err := <-done; err == nil {
		t.Error("the command has had its reply")
	}
}

// Ops of the client can be saved, replayed on another cluster, and undone alone.
//
//dist:nodes=1 ports=tcp
func TestClientReplay(t *testing.T) {
	t.Parallel()
	var saved []byte
	t.Run("first", func(t *testing.T) {
		c := dist.Require(t)
		c.Client().Links(c.Nodes()).Cut()
		c.Client().Links(c.Nodes()).Replies().Cut()
		applied := private.Get(c).Applied()
		saved, _ = json.Marshal([]fault.Op{applied[0].Op, applied[1].Op})
	})
	c := dist.Require(t)
	n := c.Node(0)
	call(t, n, startMesh, struct{}{})
	var ops []fault.Op
	if err := json.Unmarshal(saved, &ops); err != nil {
		t.Fatal(err)
	}
	s := open(t, "tcp", n.Addr("tcp")).echoes("before")
	for _, op := range ops {
		private.Get(c).Apply(t.Context(), op)
	}
	s.say("request").hangs()
	wantNoArrival(t, n, "request")
	private.Get(c).Apply(t.Context(), ops[0].Undo())
	awaitArrival(t, n, "request")
	s.hangs()
	private.Get(c).Apply(t.Context(), ops[1].Undo())
	s.hears("request")
}
