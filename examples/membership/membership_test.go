//dist:nodes=3 late=3 program=kv
package membership

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
)

//go:generate go tool distgen

func request(ctx context.Context, method string, n *dist.Node, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, n.URL()+path, nil)
	if err != nil {
		return "", err
	}
	req.Close = true // the node may have been restarted since the last request
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", resp.Status, body)
	}
	return string(body), err
}

func isLeader(ctx context.Context, n *dist.Node) (bool, error) {
	leader, err := request(ctx, "GET", n, "/ready")
	return leader == n.Name(), err
}

func joining(c *dist.Cluster) dist.Option {
	return dist.Args("-join=" + strings.Join(c.Addrs("http"), ","))
}

// found starts the first node alone, and lets the others join it.
func found(t *testing.T) (*dist.Cluster, *dist.Role) {
	c := dist.Require(t)
	c.Node(0).Start(t.Context(), dist.Args("-bootstrap"))
	for _, n := range c.Nodes()[1:] {
		n.Start(t.Context(), joining(c))
	}
	leader := c.Role("leader", isLeader)
	write(t, leader, "first")
	await(t, c, "first")
	return c, leader
}

func write(t *testing.T, leader *dist.Role, key string) {
	t.Helper()
	dist.Eventually(t, 30*time.Second, func(t testing.TB) {
		n, err := leader.Find(t.Context())
		if err == nil {
			_, err = request(t.Context(), "PUT", n, "/keys/"+key+"/written")
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}

// await waits until each node has the keys.
func await(t *testing.T, c *dist.Cluster, keys ...string) {
	t.Helper()
	dist.Eventually(t, 30*time.Second, func(t testing.TB) {
		for _, n := range c.Nodes() {
			for _, key := range keys {
				if value, err := request(t.Context(), "GET", n, "/keys/"+key); value != "written" {
					t.Errorf("%s has %s = %q (%v)", n.Name(), key, value, err)
				}
			}
		}
	})
}

func TestFailover(t *testing.T) {
	c, leader := found(t)
	old := leader.Wait(t.Context())
	old.Pause()
	t.Log(leader.Wait(t.Context(), old).Name(), "has taken over")
	write(t, leader, "second")
	old.Resume()
	await(t, c, "first", "second")
}

func TestRollingRestart(t *testing.T) {
	c, leader := found(t)
	for _, n := range c.Nodes() {
		n.Restart(t.Context())
		write(t, leader, n.Name())
	}
	await(t, c, "first", "node-1", "node-2", "node-3")
}

func TestNewAddress(t *testing.T) {
	c, leader := found(t)
	moved := leader.Wait(t.Context())
	moved.Move()
	moved.Start(t.Context(), joining(c))
	write(t, leader, "second")
	await(t, c, "first", "second")
}

// No node becomes ready alone, so they have to start together.
func TestOutage(t *testing.T) {
	c, leader := found(t)
	for _, n := range c.Nodes() {
		n.Kill()
	}
	c.Node(0).Start(t.Context(), dist.NoWait())
	c.Start(t.Context())
	write(t, leader, "second")
	await(t, c, "first", "second")
}
