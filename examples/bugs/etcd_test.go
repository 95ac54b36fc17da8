package bugs

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/distkit/dist"
)

// dial returns a client of some members.
func dial(t *testing.T, members ...*dist.Node) *clientv3.Client {
	t.Helper()
	return dialAs(t, "", members...)
}

// dialAs is dial with a user name, which is also the password.
func dialAs(t *testing.T, user string, members ...*dist.Node) *clientv3.Client {
	t.Helper()
	var endpoints []string
	for _, n := range members {
		endpoints = append(endpoints, n.Addr("client"))
	}
	c, err := clientv3.New(clientv3.Config{
		Endpoints: endpoints, Username: user, Password: user,
		DialTimeout: 5 * time.Second, BackoffWaitBetween: 20 * time.Millisecond, Logger: zap.NewNop(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// put writes n keys, prefix/0 and so on, and returns the last revision.
func put(t *testing.T, c *clientv3.Client, prefix string, n int) (revision int64) {
	t.Helper()
	for i := range n {
		r, err := c.Put(t.Context(), fmt.Sprintf("%s/%d", prefix, i), "v")
		if err != nil {
			t.Fatal(err)
		}
		revision = r.Header.Revision
	}
	return revision
}

// restart kills a member and starts it again.
func restart(t *testing.T, n *dist.Node) {
	t.Helper()
	n.Kill()
	if err := n.Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// await waits until a member has a line among its metrics.
func await(t *testing.T, n *dist.Node, line string) {
	t.Helper()
	for {
		r, err := http.Get("http://" + n.Addr("client") + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "\n"+line+"\n") {
			return
		}
	}
}

// miss makes a follower miss so many writes that the leader has to send it a snapshot instead.
func miss(t *testing.T, c *dist.Cluster, client *clientv3.Client, follower *dist.Node) {
	t.Helper()
	c.Links([]*dist.Node{follower}, c.Nodes()).Both().Sever() // with Isolate, the first writes would arrive late instead of being lost
	var writers sync.WaitGroup
	for i := range 64 {
		writers.Go(func() {
			for range 100 { // etcd keeps 5000 for followers
				if _, err := client.Put(t.Context(), fmt.Sprint("missed/", i), "v"); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	writers.Wait()
	if t.Failed() {
		t.FailNow()
	}
	c.Heal()
}

// leaderAndFollowers returns the members of a cluster, the leader first.
func leaderAndFollowers(t *testing.T, c *dist.Cluster) []*dist.Node {
	t.Helper()
	return leaderFirst(t, c.Nodes())
}

// leaderFirst waits until one of the given members is the leader, and moves it to the front.
func leaderFirst(t *testing.T, nodes []*dist.Node) []*dist.Node {
	t.Helper()
	client := dial(t, nodes...)
	for {
		for i, n := range nodes {
			s, err := client.Status(t.Context(), n.Addr("client"))
			if err != nil {
				t.Fatal(err)
			}
			if s.Leader == s.Header.MemberId {
				nodes[0], nodes[i] = n, nodes[0]
				return nodes
			}
		}
	}
}

// compare waits until all members have applied the same entries, and returns how they differ then.
func compare(t *testing.T, c *dist.Cluster, client *clientv3.Client) symptom {
	t.Helper()
	for i := 0; ; i++ {
		if i%100 == 0 {
			put(t, client, "last", 1) // a member counts a snapshot as applied when the next entry comes
		}
		applied, revisions := make(map[uint64]bool), make(map[int64]bool)
		text := ""
		for _, n := range c.Nodes() {
			s, err := client.Status(t.Context(), n.Addr("client"))
			if err != nil {
				t.Fatal(err)
			}
			applied[s.RaftAppliedIndex], revisions[s.Header.Revision] = true, true
			text += fmt.Sprintf(" %d", s.Header.Revision)
		}
		switch {
		case len(applied) > 1:
			time.Sleep(time.Millisecond) // one of them is behind
		case len(revisions) > 1:
			return symptomf("members have applied the same entries, and are at the revisions%s", text)
		default:
			return ""
		}
	}
}
