// Package kinds takes every row of the table of faults through a cluster, and asks the target what
// has happened. Packages e2e and engines/docker/e2e/runs run it in every place and with every
// backend.
package kinds

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/sys/private"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

var place = flag.String("place", "process", "where the configuration puts the nodes: process, container or pod")

// A scene has two nodes without faults. a has a connection to b.
type scene struct {
	testing.TB
	c    *dist.Cluster
	a, b *dist.Node
	ab   *dist.Link
	word string // that no other scene uses
}

const (
	silence = 100 * time.Millisecond // in which what must not arrive would
	missing = "no such file or directory"
)

// observations has, by kind, how to make the op and see its effect.
var observations = map[string]func(s scene){
	fault.Kill:    func(s scene) { s.ends(func() { s.a.Kill(); s.a.Restart(s.Context()) }, missing) },
	fault.Stop:    func(s scene) { s.ends(func() { s.a.Stop(s.Context()); s.a.Kill(); s.a.Restart(s.Context()) }, "ok") },
	fault.Restart: func(s scene) { s.ends(func() { s.a.Restart(s.Context()) }, "ok") },
	fault.Signal: func(s scene) {
		s.ends(func() { s.a.Signal(syscall.SIGTERM); s.a.Wait(s.Context()); s.a.Start(s.Context()) }, "ok")
	},
	fault.Move: func(s scene) {
		old := s.a.Addr("rpc")
		s.want(s.a, "sync "+s.word, "ok")
		s.ends(func() { s.a.Move(); s.a.Start(s.Context()) }, missing)
		s.want(s.a, "read "+s.word, "ok")
		if s.a.Addr("rpc") == old {
			s.Error("the address is still", old)
		}
	},
	fault.RestartAs: func(s scene) {
		s.want(s.a, "version", "1")
		s.a.RestartAs(s.Context(), "next")
		s.want(s.a, "version", "2")
	},
	fault.FlipBits: func(s scene) { s.damages(func(d *dist.Disk) { d.Offset(0).FlipBits(8) }, "\x99lip-bits") },
	fault.Truncate: func(s scene) { s.damages(func(d *dist.Disk) { d.Truncate(3) }, "trunc") },
	fault.Replace: func(s scene) {
		s.want(s.a, "sync "+s.word, "ok")
		s.ends(func() { s.a.Replace(s.Context()) }, missing)
		s.want(s.a, "read "+s.word, missing)
	},
	fault.Pause:   pauses,
	fault.Resume:  pauses,
	fault.Preempt: preempts,
	fault.Release: preempts,
	fault.Failpoint: func(s scene) {
		s.a.Failpoint(s.Context(), "answer", `return("injected")`)
		s.want(s.a, "failpoint", "injected")
		s.want(s.b, "failpoint", "ok")
	},
	fault.PowerOff: func(s scene) {
		s.want(s.a, "sync durable", "ok")
		s.want(s.a, "write volatile", "ok")
		s.ends(func() { s.a.PowerOff(s.Context()); s.a.Restart(s.Context()) }, missing)
		s.want(s.a, "read durable", "ok")
		s.want(s.a, "read volatile", missing)
	},

	fault.DiskFull: fills,
	fault.DiskHeal: fills,
	fault.DiskFail: func(s scene) {
		disk := s.a.Disk()
		for command, selected := range map[string]*dist.Disk{"write": disk.Writes(), "sync": disk.Syncs(), "read": disk.Reads()} {
			s.want(s.a, "sync file", "ok")
			selected.Fail(syscall.EIO)
			s.want(s.a, command+" file", "input/output error")
			disk.Heal()
		}
	},
	fault.DiskReorder: func(s scene) {
		s.a.Disk().Reorder()
		defer s.a.Disk().Heal()
		for !s.Failed() { // in one of two cases at least
			s.want(s.a, "write "+s.word, "ok")
			s.a.PowerOff(s.Context())
			s.a.Restart(s.Context())
			if s.ask(s.a, "read "+s.word) != missing {
				break
			}
		}
	},
	fault.KillAt:     func(s scene) { s.crashes((*dist.Trigger).Kill, "ok") },
	fault.PowerOffAt: func(s scene) { s.crashes((*dist.Trigger).PowerOff, missing) },
	fault.DiskSlow: func(s scene) {
		s.a.Disk().Syncs().Slow(silence)
		s.slow("sync file")
		s.a.Disk().Heal()
	},

	fault.ClockStep: steps,
	fault.ClockHeal: steps,
	fault.ClockRate: func(s scene) {
		s.a.Clock().Rate(1000)
		dist.Eventually(s, time.Minute, func(t testing.TB) {
			if s.skew(s.a) < time.Minute {
				t.Error("the clock does not gain")
			}
		})
		s.a.Clock().Heal()
	},

	fault.Partition: func(s scene) { s.c.Partition(s.c.Nodes()[:1]); s.held("ok") },
	fault.Isolate:   func(s scene) { s.c.Isolate(s.b); s.held("ok") },
	fault.Cut:       func(s scene) { s.ab.Cut(); s.held("ok") },
	fault.Heal:      func(s scene) { s.ab.Both().Cut(); s.held("ok") },
	fault.Sever:     func(s scene) { s.ab.Sever(); s.held("connection reset by peer") },
	fault.Reset:     func(s scene) { s.ab.Reset(); s.want(s.a, "receive", "connection reset by peer") },
	fault.Delay:     func(s scene) { s.ab.Delay(silence, 0); s.slow("exchange x") },
	fault.Bandwidth: func(s scene) { s.ab.Bandwidth(100_000); s.slow("exchange " + strings.Repeat("x", 20_000)) },
	fault.Loss: func(s scene) {
		s.ab.Loss(1)
		s.want(s.a, "post "+s.word, "ok")
		s.never(s.word)
		s.ab.Heal()
		dist.Eventually(s, time.Minute, func(t testing.TB) {
			if s.want(s.a, "post later", "ok"); s.ask(s.b, "has later") != "true" {
				t.Error("no datagram arrives")
			}
		})
		s.want(s.b, "has "+s.word, "false")
	},
}

// isOnlyForSearches reports whether a kind cannot be made by hand. Package simulation observes those of messages and datagrams.
func isOnlyForSearches(k fault.Kind) bool {
	return k.Name == fault.Action || k.Needs&fault.NeedProxy != 0
}

//dist:nodes=2 program=target
func TestKinds(t *testing.T) {
	c := dist.Require(t)
	_ = (*dist.Node).Disk // which the table hides from distgen
	for _, k := range fault.Kinds {
		if isOnlyForSearches(k) {
			continue
		}
		t.Run(k.Name, func(t *testing.T) {
			if observations[k.Name] == nil {
				t.Fatal("this kind has no observation: add one")
			}
			s := newScene(t, c, k.Name)
			switch {
			case !strings.Contains(k.Places.String(), *place):
				s.refused(k, "is a "+*place)
				return
			case k.Name == fault.Move && os.Getenv("DIST_NETWORK_FAULTS") == "namespaces":
				s.refused(k, "keeps its address")
				return
			case k.Needs&fault.NeedShaping != 0 && os.Getenv("DIST_NETWORK_FAULTS") == "namespaces" && namespaces.TryShaping() != nil:
				s.refused(k, "unsupported")
				t.Skip("this kernel has no netem")
			case k.Needs&fault.NeedDisk != 0 && volume.Try() != nil:
				s.refused(k, "cannot have disks")
				t.Skip(volume.Try())
			case k.Needs&fault.NeedClock != 0 && clock.Check(clock.Setting{Rate: 2}, 0) != nil:
				t.Skip(clock.Check(clock.Setting{Rate: 2}, 0))
			case k.Name == fault.Preempt, k.Name == fault.Release: // only trials have instrumented nodes
				explore.Run(t, func(t *explore.T) { newScene(t, dist.Require(t), k.Name).observe(k) })
				return
			}
			s.observe(k)
		})
	}
}

// Package e2e/simulation runs this test with DIST_SIMULATE.
//
//dist:nodes=2 program=target
func TestSimulatedKinds(t *testing.T) {
	if os.Getenv("KINDS_SIMULATED") == "" {
		return
	}
	for _, k := range fault.Kinds {
		if !isOnlyForSearches(k) && k.Name != fault.Failpoint {
			t.Run(k.Name, func(t *testing.T) {
				explore.Run(t, func(t *explore.T) { newScene(t, dist.Require(t), k.Name).observe(k) })
			})
		}
	}
	t.Run("half-open", func(t *testing.T) {
		explore.Run(t, func(t *explore.T) { leavesHalfOpen(newScene(t, dist.Require(t), "")).Close() })
	})
	t.Run("dials", func(t *testing.T) {
		explore.Run(t, func(t *explore.T) { observeDials(newScene(t, dist.Require(t), "")) })
	})
	t.Run("keep-alive", func(t *testing.T) {
		explore.Run(t, func(t *explore.T) { failsKeepAlive(newScene(t, dist.Require(t), "")) })
	})
}

func newScene(t testing.TB, c *dist.Cluster, word string) scene {
	return scene{t, c, c.Node(0), c.Node(1), c.Link(c.Node(0), c.Node(1)), word}
}

// observe checks that an op has its effect, and counts as a hit.
func (s scene) observe(k fault.Kind) {
	s.c.Heal()
	s.want(s.a, "dial "+s.b.Addr("rpc"), "ok")
	s.want(s.a, "exchange hello", "ok")
	before := len(private.Get(s.c).Applied())
	observations[k.Name](s)
	if applied := private.Get(s.c).Applied()[before:]; !slices.ContainsFunc(applied, func(a fault.Applied) bool {
		return a.Op.Kind == k.Name && (a.Hits != 0 || k.Hits == "")
	}) {
		s.Errorf("no op of this kind has hit anything: %+v", applied)
	}
}

// refused checks that an op fails where it cannot work.
func (s scene) refused(k fault.Kind, want string) {
	op := fault.Op{Kind: k.Name, Nodes: []string{s.a.Name()}, Peers: []string{s.b.Name()}, Args: fault.Args{At: 1, Errno: syscall.EIO, Delay: silence, Rate: 1, Fraction: 1, Factor: 1, Window: silence}}
	if k.Needs&fault.NeedDown != 0 { // damage takes no other arguments
		op.Args = fault.Args{Bits: 1, Bytes: 1}
	}
	faults := private.Get(s.a.Try())
	_, applied := faults.Apply(s.Context(), op)
	for _, err := range []error{faults.Check(s.Context(), op), applied} {
		if err == nil || !strings.Contains(err.Error(), want) {
			s.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func (s scene) dial(n *dist.Node) net.Conn {
	s.Helper()
	c, err := net.DialTimeout("tcp", n.Addr("rpc"), time.Minute)
	if err != nil {
		s.Fatal(err)
	}
	return c
}

func answer(c net.Conn, limit time.Duration) (string, error) {
	c.SetReadDeadline(time.Now().Add(limit))
	line, err := bufio.NewReader(c).ReadString('\n')
	return strings.TrimSpace(line), err
}

func (s scene) ask(n *dist.Node, request string) string {
	s.Helper()
	c := s.dial(n)
	defer c.Close()
	fmt.Fprintln(c, request)
	line, err := answer(c, time.Minute)
	if err != nil {
		s.Fatalf("%.40s: %v", request, err)
	}
	return line
}

func (s scene) want(n *dist.Node, request, want string) {
	s.Helper()
	if got := s.ask(n, request); got != want {
		s.Errorf("%s answers %q with %q, want %q", n.Name(), request, got, want)
	}
}

// ends checks that a has a new process after do, and whether the old one has handled SIGTERM.
func (s scene) ends(do func(), farewell string) {
	s.Helper()
	old := s.ask(s.a, "incarnation")
	do()
	if s.ask(s.a, "incarnation") == old {
		s.Error("it is still the same process")
	}
	s.want(s.a, "read stopped-"+old, farewell)
}

// crashes checks that a dies at its sync without an answer, and whether it has the file afterwards.
func (s scene) crashes(arm func(*dist.Trigger) error, afterwards string) {
	arm(s.a.Disk().Syncs().At(1))
	c := s.dial(s.a)
	defer c.Close()
	fmt.Fprintln(c, "sync "+s.word)
	if got, err := answer(c, time.Minute); err == nil {
		s.Fatalf("the sync is answered with %q", got)
	}
	s.a.Wait(s.Context())
	s.a.Restart(s.Context())
	s.want(s.a, "read "+s.word, afterwards)
}

// damages checks what a reads from a file that held its own name before the damage.
func (s scene) damages(do func(*dist.Disk), want string) {
	s.want(s.a, "sync "+s.word, "ok")
	s.a.Kill()
	do(s.a.Disk().Files(s.word))
	s.a.Restart(s.Context())
	s.want(s.a, "show "+s.word, want)
}

func pauses(s scene) {
	same := s.ask(s.a, "incarnation")
	c := s.dial(s.a)
	defer c.Close()
	s.a.Pause()
	fmt.Fprintln(c, "incarnation")
	if got, err := answer(c, silence); !errors.Is(err, os.ErrDeadlineExceeded) {
		s.Errorf("while paused: %q, %v", got, err)
	}
	s.a.Resume()
	if got, err := answer(c, time.Minute); got != same {
		s.Errorf("after the pause: %q, %v", got, err)
	}
}

// preempts checks that one request stands still until it is released, while the node answers others.
func preempts(s scene) {
	faults, done := private.Get(s.a), make(chan fault.Applied, 1)
	go func() {
		op := fault.Op{Kind: fault.Preempt, Nodes: []string{s.a.Name()}, Sites: []string{"target.(*server).do: before s.notes.Load(arg)"}, Args: fault.Args{Window: fault.MaxWindow}}
		a, _ := faults.Apply(s.Context(), op) // an error fails the test
		done <- a
	}()
	var waiting []net.Conn // without an answer so far
	for len(done) == 0 {
		c := s.dial(s.a)
		defer c.Close()
		fmt.Fprintln(c, "has nothing")
		if _, err := answer(c, silence); err != nil {
			waiting = append(waiting, c)
		}
	}
	s.want(s.a, "has nothing", "false")
	waiting = slices.DeleteFunc(waiting, func(c net.Conn) bool { // those that were only slow
		_, err := answer(c, silence)
		return err == nil
	})
	if len(waiting) == 0 {
		s.Fatal("no request stands still")
	}
	faults.Apply(s.Context(), (<-done).Op.Undo())
	for _, c := range waiting {
		if got, err := answer(c, time.Minute); got != "false" {
			s.Errorf("after the release: %q, %v", got, err)
		}
	}
}

func steps(s scene) {
	s.a.Clock().Step(time.Hour)
	if a, b := s.skew(s.a), s.skew(s.b); a != time.Hour || b != 0 {
		s.Errorf("the clocks are ahead by %v and %v, want 1h and 0", a, b)
	}
	s.a.Clock().Heal()
	if a := s.skew(s.a); a != 0 {
		s.Errorf("the healed clock is ahead by %v", a)
	}
}

// skew is how far the clock of a node is ahead, in whole minutes.
func (s scene) skew(n *dist.Node) time.Duration {
	now, err := time.Parse(time.RFC3339Nano, s.ask(n, "now"))
	if err != nil {
		s.Fatal(err)
	}
	return time.Until(now).Round(time.Minute)
}

func fills(s scene) {
	s.a.Disk().Full()
	s.want(s.a, "write "+s.word, "no space left on device")
	s.a.Disk().Heal()
	s.want(s.a, "write "+s.word, "ok")
}

// slow checks how long a command takes by the clock of a.
func (s scene) slow(command string) {
	s.Helper()
	if took, err := time.ParseDuration(s.ask(s.a, "time "+command)); err != nil || took < silence {
		s.Errorf("it took %v, want at least %v: %v", took, silence, err)
	}
}

// never checks that b does not get a note.
func (s scene) never(note string) {
	s.Helper()
	for begin := time.Now(); time.Since(begin) < silence && !s.Failed(); {
		s.want(s.b, "has "+note, "false")
	}
}

// held checks that nothing gets from a to b, and what a sees once the network heals.
func (s scene) held(afterwards string) {
	s.Helper()
	s.want(s.a, "send "+s.word, "ok")
	s.never(s.word)
	s.c.Heal()
	s.want(s.a, "receive", afterwards)
	s.want(s.b, "has "+s.word, fmt.Sprint(afterwards == "ok"))
}
