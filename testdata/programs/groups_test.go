package programs

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// whoAnswers asks every server of the group kv, from a node, who it is; "-" for those that
// do not answer.
func whoAnswers(ctx context.Context, _ struct{}) ([]string, error) {
	var names []string
	for _, addr := range dist.Self(ctx).Group("kv").Addrs("kv") {
		name, err := askAddr(ctx, addr, "who")
		if err != nil {
			name = "-"
		}
		names = append(names, name)
	}
	return names, nil
}

func askAddr(ctx context.Context, addr, line string) (string, error) {
	c, err := (&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return "", err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(500 * time.Millisecond))
	if _, err := fmt.Fprintln(c, line); err != nil {
		return "", err
	}
	answer, err := bufio.NewReader(c).ReadString('\n')
	return strings.TrimSpace(answer), err
}

// Two programs, and nodes of the test binary.
//
//dist:nodes=2 program=kv
//dist:nodes=2 group=worker ports=http
//dist:nodes=1 program=aware group=proxy
func TestGroups(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	servers, workers, proxy := c.Group("kv"), c.Group("worker"), c.Group("proxy").Node(0)
	if c.Size() != 5 || servers.Node(1).Name() != "kv-2" || proxy.Name() != "proxy-1" || proxy.Index() != 0 {
		t.Fatalf("%d nodes, among them %s and %s", c.Size(), servers.Node(1).Name(), proxy.Name())
	}
	if got, want := ask(t, proxy, "env AROUND"), strings.Join(slices.Concat(servers.Addrs("kv"), workers.Addrs("http")), ","); got != want {
		t.Errorf("the template has %s, want %s", got, want)
	}
	if peers := ask(t, servers.Node(0), "peers"); peers != strings.Join(servers.Addrs("kv"), ",") {
		t.Errorf("kv-1 has the peers %s", peers)
	}
	if _, err := os.Stat(filepath.Join(servers.Node(0).Dir(), "..")); err != nil {
		t.Error(err)
	}
	see := func(when string, want ...string) {
		t.Helper()
		for begin := time.Now(); ; { // on a busy machine an answer may come too late
			rows, err := dist.CallAll(ctx, workers, whoAnswers, struct{}{})
			if err == nil && slices.Equal(slices.Concat(rows...), want) {
				return
			}
			noLeak := slices.EqualFunc(slices.Concat(rows...), want, func(g, w string) bool { return g == w || g == "-" })
			if err != nil || !noLeak || time.Since(begin) > time.Minute {
				t.Fatalf("%s, the workers see %v, %v", when, rows, err)
			}
		}
	}
	see("at first", "kv-1", "kv-2", "kv-1", "kv-2")
	servers.Node(0).Kill()
	see("without kv-1", "-", "kv-2", "-", "kv-2")
	servers.Node(0).Restart(ctx)
	c.Links(servers.Nodes()[1:], workers.Nodes()[:1]).Both().Cut()
	see("with worker-1 cut off from kv-2", "kv-1", "-", "kv-1", "kv-2")
	if name := ask(t, servers.Node(1), "who"); name != "kv-2" {
		t.Errorf("the test itself asks kv-2, and %s answers", name)
	}
	c.Heal()
	see("healed", "kv-1", "kv-2", "kv-1", "kv-2")
	if err := c.WaitHealthy(ctx); err != nil {
		t.Error(err)
	}
}

// A server that ends by itself is noticed in a group, too.
//
//dist:nodes=2 program=kv
//dist:nodes=1 group=worker
func TestGroupDies(t *testing.T) {
	n := dist.Require(t).Group("kv").Node(1)
	try(n, "exit 3")
}

//dist:nodes=1 group=worker
//dist:nodes=2 program=broken
func TestGroupBroken(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=aware group=proxy
//dist:nodes=1 group=workers
func TestGroupUnknown(t *testing.T) { dist.Require(t) }

// The directory of a node is prepared once, and again when the data are to be fresh.
//
//dist:nodes=2 program=prepared
func TestPrepared1(t *testing.T) { prepared(t, dist.Require(t)) }

//dist:nodes=2 program=prepared
func TestPrepared2(t *testing.T) { prepared(t, dist.Require(t)) }

// In a cluster with groups that happens after others are ready.
//
//dist:nodes=1 program=prepared
//dist:nodes=1 program=kv
func TestPreparedGroup(t *testing.T) {
	c := dist.Require(t)
	prepared(t, c.Group("prepared"))
	first, err := os.Stat(filepath.Join(c.Group("prepared").Node(0).Dir(), "key-again"))
	then, err2 := os.Stat(c.Group("kv").Node(0).Log())
	if err != nil || err2 != nil || first.ModTime().Before(then.ModTime()) {
		t.Errorf("kv has logged that it serves at %v, and prepared was prepared at %v (%v, %v)", then, first, err, err2)
	}
}

func prepared(t *testing.T, c *dist.Cluster) {
	t.Helper()
	n := c.Node(0)
	for _, key := range []string{"colour", "again"} {
		if v := ask(t, n, "get %s", key); v != n.Name()+"-green" {
			t.Errorf("%s is %s", key, v)
		}
	}
	ask(t, n, "set colour red")
	n.Restart(t.Context())
	if v := ask(t, n, "get colour"); v != "red" {
		t.Errorf("after a restart the colour is %s", v)
	}
}

//dist:nodes=2 program=unprepared
func TestUnprepared(t *testing.T) { dist.Require(t) }
