package kinds

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/testenv"
)

func onLinks() bool { return *place == "process" && os.Getenv("DIST_NETWORK_FAULTS") != "namespaces" }

// idle returns a connection that a has answered on. A keepAlive of 0 turns keep-alives off.
func (s scene) idle(keepAlive time.Duration) net.Conn {
	c := s.dial(s.a)
	c.(*net.TCPConn).SetKeepAliveConfig(net.KeepAliveConfig{Enable: keepAlive > 0, Idle: keepAlive, Interval: keepAlive, Count: 1})
	fmt.Fprintln(c, "version")
	wantRead(s, c, time.Minute, nil)
	return c
}

func wantRead(t testing.TB, c net.Conn, limit time.Duration, want error) {
	t.Helper()
	if got, err := answer(c, limit); !errors.Is(err, want) {
		t.Fatalf("got %q, %v; want the error %v", got, err, want)
	}
}

//dist:nodes=2 program=target
func TestHalfOpen(t *testing.T) {
	if !onLinks() {
		return
	}
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	var deaf net.Conn
	passed := t.Run("", func(t *testing.T) { deaf = leavesHalfOpen(newScene(t, dist.Require(t), "")) })
	if passed { // the cluster lives on, for the next test
		defer deaf.Close()
		wantRead(t, deaf, time.Minute, syscall.ECONNRESET)
	}
}

// leavesHalfOpen returns a connection without keep-alives that has not noticed two power failures.
func leavesHalfOpen(s scene) (deaf net.Conn) {
	faults, replies := private.Get(s.c), s.c.Client().Link(s.a).Replies()

	deaf = s.idle(0)
	probing := s.idle(time.Hour)
	defer probing.Close()
	replies.Sever()
	s.a.PowerOff(s.Context())
	s.a.Restart(s.Context())
	s.c.Heal()
	wantRead(s, probing, silence, os.ErrDeadlineExceeded)
	faults.Heal(s.Context()) // as a workload's Check does
	wantRead(s, probing, time.Minute, syscall.ECONNRESET)

	probing = s.idle(time.Hour)
	defer probing.Close()
	waiting := s.idle(0)
	defer waiting.Close()
	cut, _ := faults.Apply(s.Context(), fault.Op{Kind: fault.Cut, Nodes: []string{s.a.Name()}, Peers: []string{fault.ClientName}, Overlay: true})
	s.a.Disk().Syncs().At(1).PowerOff()
	fmt.Fprintln(waiting, "sync file")
	s.a.Wait(s.Context())
	faults.Apply(s.Context(), cut.Op.Undo()) // as schedules and searches do
	wantRead(s, waiting, time.Minute, syscall.ECONNRESET)
	wantRead(s, probing, time.Minute, syscall.ECONNRESET)
	wantRead(s, deaf, silence, os.ErrDeadlineExceeded)
	return deaf
}

//dist:nodes=2 program=target
func TestKeepAliveFails(t *testing.T) {
	if !onLinks() || !testenv.Extended() {
		return
	}
	failsKeepAlive(newScene(t, dist.Require(t), ""))
}

func failsKeepAlive(s scene) {
	c := s.idle(time.Second)
	defer c.Close()
	s.c.Client().Link(s.a).Sever()
	wantRead(s, c, time.Minute, syscall.ETIMEDOUT)
}
