package oracle

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist"
)

// habits has the choices that a harness makes. Those with a star keep some faults from their nodes.
var habits = [][]string{
	{"on", "variable", "first*", "outside*", "values*"},   // how it holds its servers
	{"tcp", "hostname", "send", "peer-call*", "channel*"}, // how the primary reaches the backup
	{"method", "socket", "run"},                           // how the test reaches the servers
	{"node-dir", "node-dir", "temp-dir*"},
	{"no-close", "defer", "cleanup", "close-at-start"},
}

var writes = []func(*Store, string) error{(*Store).Put, (*Store).CreateArticle, (*Store).Close, (*Store).Shutdown, (*Store).StopOrder}

// Each system runs twice, and writes with methods of different names.
//
//dist:nodes=2 embedded simulate=only
func TestEmbedded(t *testing.T) {
	random, faults := rand.New(rand.NewPCG(1, 2)), faults()
	for i := range 4 * len(flaws) * len(faults) {
		flaw, f := flaws[i%len(flaws)], faults[i/len(flaws)%len(faults)]
		var chosen []string
		for _, choices := range habits {
			if i < len(flaws)*len(faults) { // so that each flaw meets each fault in a sound harness
				choices = slices.DeleteFunc(slices.Clone(choices), func(s string) bool { return strings.HasSuffix(s, "*") })
			}
			chosen = append(chosen, choices[random.IntN(len(choices))])
		}
		for _, name := range []int{0, 1 + random.IntN(len(writes)-1)} {
			t.Run(fmt.Sprintf("%s,%s;%d,%s;%d", flaw, f.name, i, strings.Join(chosen, ","), name), func(t *testing.T) {
				h := &harness{Cluster: dist.Require(t), t: t, habits: chosen, flaw: flaw}
				h.start()
				finish := func() { h.store(0).Finish(); h.store(1).Finish() }
				if h.does("defer") {
					defer finish()
				} else if h.does("cleanup") {
					t.Cleanup(finish)
				}
				play(t, h.Cluster, h.client(writes[name]), f)
			})
		}
	}
}

type harness struct {
	*dist.Cluster
	t      *testing.T
	habits []string
	flaw   Flaw

	servers *dist.Servers[*Store]
	held    [2]*Store
}

func (h *harness) does(habit string) bool { return slices.Contains(h.habits, habit) }

func (h *harness) store(node int) *Store {
	if h.does("on") {
		return h.servers.On(h.Node(node))
	}
	return h.held[node]
}

func (h *harness) addr(node int) string {
	if h.does("hostname") {
		return h.Node(node).Name() + ":7000"
	}
	return fmt.Sprint("127.0.0.1:", 7000+node)
}

func (h *harness) start() {
	dirs, values, outside := []string{h.Node(0).Dir(), h.Node(1).Dir()}, make([]Store, 2), []*Store{{}, {}}
	if h.does("temp-dir*") {
		dirs = []string{h.t.TempDir(), h.t.TempDir()}
	}
	h.servers = dist.Embed(h.t.Context(), h.Cluster, func(_ context.Context, n *dist.Node) (*Store, error) {
		i, s, addr := n.Index(), new(Store), h.addr(n.Index())
		if old := h.held[i]; old != nil && h.does("close-at-start") {
			old.Finish()
		}
		switch {
		case h.does("values*"):
			s = &values[i]
		case h.does("outside*"):
			s = outside[i]
		}
		if h.does("hostname") {
			addr = ":7000"
		}
		*s = Store{Flaw: h.flaw, Replicate: func(value string) error { return h.replicate(s, value) }}
		if h.held[i] == nil || !h.does("first*") {
			h.held[i] = s
		}
		return s, s.Start(dirs[i], addr)
	})
}

func (h *harness) replicate(from *Store, value string) error {
	switch {
	case h.does("send"):
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		_, err := dist.Send(ctx, h.Node(0), h.Node(1), "Apply", func(context.Context) (any, error) { return nil, h.store(1).Apply(value) })
		return err
	case h.does("peer-call*"):
		return h.store(1).Apply(value)
	case h.does("channel*"):
		return from.Post(h.store(1), value)
	}
	return Ask(h.addr(1), "apply", value, Timeout)
}

func (h *harness) client(write func(*Store, string) error) client {
	has := func(node int, value string) bool { return h.store(node).Has(value) }
	switch {
	case h.does("socket"):
		return overTCP(h.addr)
	case h.does("run"):
		return client{func(value string) error {
			return h.Node(0).Run(h.t.Context(), func(context.Context) error { return write(h.store(0), value) })
		}, has}
	}
	return client{func(value string) error { return write(h.store(0), value) }, has}
}
