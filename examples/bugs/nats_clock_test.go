package bugs

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// A leader recorded by the wall clock when it had last heard from its followers. After the clock steps back,
// they seem alive for the length of the step, so it keeps leading without a quorum.
//
//dist:nodes=3 program=nats-2_10_28
//dist:nodes=3 program=nats-2_12_1
func TestNATS6999(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		var leader *dist.Node
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			i := slices.IndexFunc(c.Nodes(), func(n *dist.Node) bool { return leadsMeta(t, n) })
			if i < 0 {
				t.Fatal("there is no leader")
			}
			leader = c.Node(i)
		})
		for _, n := range c.Nodes() {
			if n != leader {
				n.Kill()
			}
		}
		leader.Clock().Step(-time.Hour)
		// It looks for a lost quorum every 10 s, and needs 10 s of silence.
		for end := time.Now().Add(40 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			if !leadsMeta(t, leader) {
				return ""
			}
		}
		return "it still leads 40 s after its followers died"
	})
}

// leadsMeta reports whether a server believes that it is the leader of JetStream's metadata.
func leadsMeta(t testing.TB, n *dist.Node) bool {
	t.Helper()
	return jsz(t, n).Meta.Leader == n.Name()
}

// A serverView is what one server knows of JetStream.
type serverView struct {
	Meta     struct{ Leader string } `json:"meta_cluster"`
	Messages uint64                  // that it stores
}

// jsz asks a server's monitor, which answers even without a leader.
func jsz(t testing.TB, n *dist.Node) (info serverView) {
	t.Helper()
	resp, err := http.Get("http://" + n.Addr("monitor") + "/jsz")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(resp.Body).Decode(&info); err != nil {
		t.Fatal(err)
	}
	return info
}
