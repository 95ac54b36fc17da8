// Package sentinel tests the failover of Redis: sentinels make a replica the new master when the
// old one is killed or cut off. It also tests Redis as a stream and as a lock.
package sentinel

import (
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/workload"
)

// ask sends a command to the node that has an address, and returns what redis-cli prints.
func ask(t testing.TB, addr string, command ...string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	out, err := exec.CommandContext(t.Context(), "redis-cli", append([]string{"-e", "-h", host, "-p", port}, command...)...).CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v: %v\n%s", addr, command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// await waits until what a command prints contains a text.
func await(t testing.TB, addr, want string, command ...string) {
	t.Helper()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if got := ask(t, addr, command...); !strings.Contains(got, want) {
			t.Errorf("%s: %v: no %q in\n%s", addr, command, want, got)
		}
	})
}

func needRedis(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("redis-sentinel"); err != nil {
		t.Skip("Redis is not installed: apt install redis-server redis-sentinel")
	}
}

// awaitSentinels speeds the sentinels up, and waits until they know each other and the replicas.
func awaitSentinels(t testing.TB, sentinels *dist.Cluster) {
	t.Helper()
	for _, addr := range sentinels.Addrs("sentinel") {
		// By default, they look at a server every 10 s, and wait for 8 s before they demote a master.
		ask(t, addr, "sentinel", "debug", "publish-period", "200", "info-period", "200")
	}
	for _, addr := range sentinels.Addrs("sentinel") {
		await(t, addr, "slaves=2,sentinels=3", "info", "sentinel")
	}
}

// awaitFailover returns the address of the master, once a sentinel names a master other than the old one.
func awaitFailover(t testing.TB, sentinel, old *dist.Node) (master string) {
	t.Helper()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		// The host is on one line, the port on the next.
		master = strings.Replace(ask(t, sentinel.Addr("sentinel"), "sentinel", "get-master-addr-by-name", "orders"), "\n", ":", 1)
		if master == old.Addr("redis") {
			t.Errorf("%s is still the master", old.Name())
		}
	})
	return master
}

//dist:nodes=3 program=redis
//dist:nodes=3 program=sentinel
func TestFailover(t *testing.T) {
	needRedis(t)
	c := dist.Require(t)
	old, sentinels := c.Group("redis").Node(0), c.Group("sentinel")
	awaitSentinels(t, sentinels)
	ask(t, old.Addr("redis"), "set", "order", "1")
	for _, addr := range c.Group("redis").Addrs("redis") { // WAIT covers only the writes of its own connection
		await(t, addr, "1", "get", "order")
	}

	old.Kill()
	if got := ask(t, awaitFailover(t, sentinels.Node(0), old), "get", "order"); got != "1" {
		t.Errorf("the new master has order %q", got)
	}
}

// A master that is cut off goes on acknowledging writes. When the partition heals, the sentinels make
// it a replica of its successor, and those writes are gone.
//
//dist:nodes=3 program=redis
//dist:nodes=3 program=sentinel
func TestPartitionLosesWrites(t *testing.T) {
	needRedis(t)
	c := dist.Require(t)
	servers, sentinels := c.Group("redis"), c.Group("sentinel")
	old := servers.Node(0)
	awaitSentinels(t, sentinels)
	for _, addr := range servers.Addrs("redis")[1:] {
		await(t, addr, "master_link_status:up", "info", "replication")
	}
	workload.Set(t, servers, dial).Check() // without a fault, nothing is lost

	expect.Anomaly(t, "lost element", 1, func(t testing.TB) {
		w := workload.Set(t, servers, dial)
		c.Isolate(old)
		awaitFailover(t, sentinels.Node(0), old)
		c.Heal()
		await(t, old.Addr("redis"), "master_link_status:up", "info", "replication")
		w.Check()
	})
}
