package mix

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math/bits"
	"net"
	"os"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault/clock"
)

func init() { dist.Register(now) }

func now(context.Context, struct{}) (time.Time, error) { return time.Now(), nil }

// must ends the test if a fault has failed. The fault has already reported why.
func (m *mixer) must(err error) {
	if err != nil {
		m.FailNow()
	}
}

// replaced damages a file of a node, and then replaces the node. It does not run the node in between, because the exit of a
// damaged node has no diagnosis, even if the torture test has killed it.
func (m *mixer) replaced(n *dist.Node) {
	ctx, cancel := within(m.T)
	defer cancel()
	const size = 100
	if err := n.WriteFile(ctx, "zeros", make([]byte, size), 0o600); err != nil {
		m.Fatal(err)
	}
	if flipped, removed := m.r.IntN(50), 1+m.r.IntN(size/2); flipped%4 != 0 {
		m.must(n.Kill())
		m.must(n.Disk().Files("zeros").Truncate(int64(removed)))
		m.must(n.Disk().Files("zeros").FlipBits(flipped))
		data, err := n.ReadFile(ctx, "zeros")
		if err != nil {
			m.Fatal(err)
		}
		ones := 0
		for _, b := range data {
			ones += bits.OnesCount8(b)
		}
		if ones != flipped || len(data) != size-removed {
			m.wrong("%d bytes were removed and %d bits flipped, and %x is left", removed, flipped, data)
		}
	}
	m.must(n.Replace(ctx))
	if _, err := n.ReadFile(ctx, "zeros"); err == nil {
		m.wrong("%s has its files after it was replaced", n.Name())
	} else if !errors.Is(err, fs.ErrNotExist) {
		m.Fatal(err)
	}
}

// hasClocks reports whether nodes can have clocks of their own here, and logs why not.
func (m *mixer) hasClocks() bool {
	err := clock.Try()
	if err != nil {
		m.Logf("no clock fault: %v", err)
	}
	return err == nil
}

// skewed changes the clock of a node, and checks that the change survives a restart and does not affect other nodes.
func (m *mixer) skewed(n *dist.Node) {
	if !m.hasClocks() {
		return
	}
	const day = 24 * time.Hour // far more than a fast clock gains meanwhile
	check := func(days int) {
		for _, other := range m.c.Nodes() {
			want := time.Duration(0)
			if other.Name() == n.Name() {
				want = time.Duration(days) * day
			}
			if got := time.Until(call(m, other, now, struct{}{})).Round(day); got != want {
				m.wrong("the clock of %s is off by %v, not %v", other.Name(), got, want)
			}
		}
	}
	days := m.r.IntN(200) - 100
	m.must(n.Clock().Step(time.Duration(days) * day))
	if m.r.IntN(2) == 0 {
		m.must(n.Clock().Rate(0.5 + 2*m.r.Float64()))
	}
	if m.r.IntN(2) == 0 {
		[]func(*dist.Node){m.killed, m.stopped, m.paused, m.replaced}[m.r.IntN(4)](n)
	}
	check(days)
	m.must(n.Clock().Heal())
	check(0)
}

// unanswered has the test's own connection to a node lose its reply.
func (m *mixer) unanswered(n *dist.Node) {
	call(m, n, serve, struct{}{})
	name := func(limit time.Duration) (string, error) {
		c, err := net.DialTimeout("tcp", n.Addr("a"), limit)
		if err != nil {
			return "", err
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(limit))
		b, err := io.ReadAll(c)
		return string(b), err
	}
	link := m.c.Client().Link(n)
	m.must([]func() error{link.Cut, link.Replies().Cut, link.Replies().Sever}[m.r.IntN(3)]())
	if got, _ := name(20 * time.Millisecond); got != "" {
		m.wrong("the client had %q from %s, which it is cut off from", got, n.Name())
	}
	m.sum(n) // calls do not go over that link
	m.must(m.c.Heal())
	got, err := name(patience)
	if got == n.Name() {
		return
	}
	m.sum(n) // reports it if the node is down
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		m.Fatal(err)
	}
	m.wrong("%s says it is %q after healing: %v", n.Name(), got, err)
}
