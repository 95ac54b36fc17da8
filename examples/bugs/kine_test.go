package bugs

import (
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
)

// A client that asked for its watch's progress got two answers, the right one and revision 0. So the watch went
// back to before its first event.
//
//dist:nodes=1 program=kine-0_14_6
//dist:nodes=1 program=kine-0_14_12
func TestKine568(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		client := dial(t, c.Node(0)) // kine speaks the protocol of etcd
		events := client.Watch(t.Context(), "/", clientv3.WithPrefix(), clientv3.WithProgressNotify())
		for i := range 10 {
			key := fmt.Sprint("/", i)
			if _, err := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key, "v")).Commit(); err != nil {
				t.Fatal(err)
			}
			for r := range events {
				if r.Err() != nil {
					t.Fatal(r.Err())
				}
				if len(r.Events) == 0 && !r.Created && r.Header.Revision == 0 {
					return symptomf("the watch is said to have come to revision 0, after %d events", i)
				}
				if len(r.Events) > 0 {
					break
				}
			}
			if err := client.RequestProgress(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		return ""
	})
}
