// Package rediscluster tests the failover of Redis Cluster: a replica takes over from a master that
// is partitioned from the others.
package rediscluster

import (
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// ask sends a command to a node, and returns what redis-cli prints.
func ask(t testing.TB, n *dist.Node, command string) string {
	t.Helper()
	host, port, _ := net.SplitHostPort(n.Addr("client"))
	out, err := exec.CommandContext(t.Context(), "redis-cli", append([]string{"-h", host, "-p", port}, strings.Fields(command)...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %s: %v\n%s", n.Name(), command, err, out)
	}
	return strings.TrimSpace(string(out))
}

// await repeats a command until its answer contains want.
func await(t *testing.T, n *dist.Node, command, want string) {
	t.Helper()
	dist.Eventually(t, 30*time.Second, func(t testing.TB) {
		if got := ask(t, n, command); !strings.Contains(got, want) {
			t.Errorf("%s: %s: got %q, want %q", n.Name(), command, got, want)
		}
	})
}

//dist:nodes=4 program=redis
func TestFailover(t *testing.T) {
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("Redis is not installed: apt install redis-server")
	}
	c := dist.Require(t)
	nodes := c.Nodes()
	master, replica := nodes[0], nodes[3]
	for i, slots := range []string{"0 5460", "5461 10922", "10923 16383"} {
		await(t, nodes[i], "cluster addslotsrange "+slots, "OK")
		for _, other := range nodes[i+1:] {
			await(t, nodes[i], "cluster meet "+strings.Replace(other.Addr("client"), ":", " ", 1), "OK")
		}
	}
	id := ask(t, master, "cluster myid")
	await(t, replica, "cluster replicate "+id, "OK")
	for _, n := range nodes {
		await(t, n, "cluster nodes", "slave "+id)
		await(t, n, "cluster info", "cluster_state:ok")
	}
	await(t, master, "set bar before", "OK") // bar is in slot 5061
	await(t, replica, "dbsize", "1")

	c.Partition(nodes[:1], nodes[1:])
	await(t, master, "get bar", "CLUSTERDOWN")
	await(t, replica, "role", "master")
	await(t, replica, "get bar", "before")
	await(t, replica, "set bar after", "OK")

	c.Heal()
	await(t, master, "role", "slave")
	await(t, master, "get bar", "MOVED 5061 "+replica.Addr("client"))
}
