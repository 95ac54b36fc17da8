package bugs

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
)

// A member that had caught up from a snapshot did not know the users' permissions, and refused their writes. The
// other members accepted the writes, so the members' data diverged.
//
//dist:nodes=3 program=etcd-3_5_5
//dist:nodes=3 program=etcd-3_5_8
func TestEtcd14571(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		nodes, ctx := leaderAndFollowers(t, c), t.Context()
		c.Isolate(nodes[2]) // before there are users
		admin := dial(t, nodes[:2]...)
		for _, do := range []func() error{
			func() error { _, err := admin.UserAdd(ctx, "root", "root"); return err },
			func() error { _, err := admin.UserGrantRole(ctx, "root", "root"); return err },
			func() error { _, err := admin.RoleAdd(ctx, "writer"); return err },
			func() error {
				_, err := admin.RoleGrantPermission(ctx, "writer", "\x00", "\x00", clientv3.PermissionType(clientv3.PermReadWrite))
				return err
			},
			func() error { _, err := admin.UserAdd(ctx, "ann", "ann"); return err },
			func() error { _, err := admin.UserGrantRole(ctx, "ann", "writer"); return err },
			func() error { _, err := admin.AuthEnable(ctx); return err },
		} {
			if err := do(); err != nil {
				t.Fatal(err)
			}
		}
		ann := dialAs(t, "ann", nodes[:2]...)
		miss(t, c, ann, nodes[2])
		compare(t, c, ann) // waits for the snapshot
		return compare(t, c, ann)
	}, dist.Args("--snapshot-count=100"))
}

// Only the member that a client is connected to executes the reads of a transaction. If the revision to read had
// been compacted, that member refused the whole transaction, while the others applied its writes.
//
//dist:nodes=3 program=etcd-3_5_22
//dist:nodes=3 program=etcd-3_7_3
func TestEtcd18667(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		client := dial(t, c.Node(0))
		last := put(t, client, "k", 5)
		if _, err := client.Compact(t.Context(), last); err != nil {
			t.Fatal(err)
		}
		_, err := client.Txn(t.Context()).Then(clientv3.OpGet("k/0", clientv3.WithRev(last-1)), clientv3.OpPut("k/0", "new")).Commit()
		if err == nil {
			t.Fatalf("a transaction has read revision %d, which is compacted", last-1)
		}
		return compare(t, c, client)
	})
}
