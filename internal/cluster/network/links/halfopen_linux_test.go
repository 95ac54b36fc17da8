package links

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
)

var quickKeepAlive = net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 1}

// sever and heal do what package inject does.
func (w *world) sever(pairs ...network.Pair) {
	conditions, severed := make(map[network.Pair]network.Condition), make(map[fault.Target]bool)
	for _, p := range pairs {
		conditions[p], severed[fault.Target(p)] = cut, true
	}
	w.set(conditions)
	w.SetSevered(severed)
}

func (w *world) heal() {
	for link := range w.severed {
		if err := w.ResetSevered([]fault.Target{link}); err != nil {
			w.t.Fatal(err)
		}
	}
	w.set(nil)
	w.SetSevered(nil)
}

// established returns a connection without keep-alives between nodes 0 and 1, by node.
func (w *world) established() [2]*net.TCPConn {
	client, server := w.pair(1)
	say(w.t, client, "a")
	hear(w.t, server, "a")
	client.SetKeepAlive(false)
	server.SetKeepAlive(false)
	return [2]*net.TCPConn{client, server}
}

// die has a node send its last words, and lose power.
func (w *world) die(node int, c net.Conn) {
	say(w.t, c, "last words")
	c.Close()
	w.PowerOff(node, time.Now())
}

func wantTimeout(t *testing.T, c net.Conn) {
	t.Helper()
	if n, err := c.Read(make([]byte, 1)); !errors.Is(err, syscall.ETIMEDOUT) {
		t.Fatalf("%d bytes, %v; want the keep-alive to fail", n, err)
	}
}

func TestPowerOffBehindBlockedLink(t *testing.T) {
	delayed := network.Condition{Cut: true, Delay: time.Millisecond}
	for name, block := range map[string]func(w *world, outbound network.Pair){
		"cut":     func(w *world, _ network.Pair) { w.set(both) },
		"one way": func(w *world, p network.Pair) { w.set(map[network.Pair]network.Condition{p: cut}) },
		"delayed": func(w *world, p network.Pair) { w.set(map[network.Pair]network.Condition{p: delayed}) },
		"severed": func(w *world, _ network.Pair) { w.sever(there, back) },
	} {
		for dead, outbound := range []network.Pair{there, back} {
			t.Run(name, func(t *testing.T) {
				w, survivor := newWorld(t, 2), 1-dead
				idle, busy, probing := w.established(), w.established(), w.established()
				probing[survivor].SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: time.Hour})
				block(w, outbound)
				say(t, busy[survivor], "unacknowledged")
				w.die(dead, idle[dead])
				silent(t, busy[survivor])
				w.heal()
				wantReset(t, busy[survivor])
				silent(t, probing[survivor])
				w.ExpireKeepAlives()
				wantReset(t, probing[survivor])
				silent(t, idle[survivor])
				say(t, idle[survivor], "anyone there?")
				wantReset(t, idle[survivor])
				w.until("the links are gone", func() bool { return len(w.links) == 0 })
			})
		}
	}
}

func TestPowerOffLeavesNothingHalfOpen(t *testing.T) {
	for name, test := range map[string]func(w *world, client, server net.Conn){
		"the outbound link is open": func(w *world, client, server net.Conn) {
			w.set(map[network.Pair]network.Condition{there: cut})
			w.die(1, server)
			hear(w.t, client, "last words")
			wantEOF(w.t, client)
		},
		"the connection is newer": func(w *world, client, server net.Conn) {
			w.PowerOff(1, time.Now().Add(-time.Hour))
			say(w.t, server, "alive")
			w.heal()
			hear(w.t, client, "alive")
		},
		"the survivor is a container": func(w *world, client, server net.Conn) {
			w.hosts = map[netip.Addr]int{netip.MustParseAddr("192.0.2.1"): 0}
			w.die(1, server)
			silent(w.t, client)
			w.heal()
			wantEOF(w.t, client)
		},
		"both ends lose power": func(w *world, client, server net.Conn) {
			w.die(1, server)
			w.die(0, client)
		},
		"the test resets the link": func(w *world, client, server net.Conn) {
			w.die(1, server)
			w.heal()
			w.Reset([]network.Pair{there})
			wantReset(w.t, client)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 2)
			c := w.established()
			w.set(both)
			test(w, c[0], c[1])
			if n := w.HalfOpen(); n != 0 {
				t.Errorf("%d connections are half-open", n)
			}
		})
	}
}

// The scenarios share their wait for the kernel's timers.
func TestKeepAlives(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	start := func(prober int, config net.KeepAliveConfig) (*world, [2]*net.TCPConn) {
		w := newWorld(t, 2)
		c := w.established()
		c[prober].SetKeepAliveConfig(config)
		return w, c
	}
	patient := quickKeepAlive
	patient.Count = 127

	short, held := start(0, quickKeepAlive)
	short.set(both)

	oneWay, flowing := start(0, patient)
	oneWay.sever(back)

	w, halfOpen := start(0, patient)
	w.set(both)
	w.die(1, halfOpen[1])
	w.heal()

	w, abandoned := start(0, quickKeepAlive)
	w.set(both)
	w.die(1, abandoned[1])

	w, severed := start(1, quickKeepAlive)
	w.sever(there, back)

	w, unanswered := start(0, quickKeepAlive)
	w.sever(back)

	wantReset(t, halfOpen[0])
	wantTimeout(t, abandoned[0])
	wantTimeout(t, severed[1])
	silent(t, severed[0])
	wantTimeout(t, unanswered[0])
	wantReset(t, unanswered[1])

	say(t, flowing[0], "the open direction works")
	hear(t, flowing[1], "the open direction works")
	short.heal()
	say(t, held[0], "a cut is survived")
	hear(t, held[1], "a cut is survived")
}
