package bugs

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
)

func memberID(t *testing.T, client *clientv3.Client, n *dist.Node) uint64 {
	t.Helper()
	status, err := client.Status(t.Context(), n.Addr("client"))
	if err != nil {
		t.Fatal(err)
	}
	return status.Header.MemberId
}

// A follower that receives a snapshot deletes the files of earlier snapshots, even a file that it has not opened
// yet. It then panics.
//
// No release has a fix. In the control the follower is as slow, but needs only one snapshot.
//
//dist:nodes=3 program=etcd-3_7_3-failpoints group=etcd-3_7_3
//dist:nodes=3 program=etcd-3_7_3-failpoints group=control
func TestEtcd18055(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		nodes := leaderAndFollowers(t, c)
		client, follower := dial(t, nodes[0]), nodes[1]
		lag := func() {
			c.Links(nodes[1:2], nodes).Both().Sever()
			put(t, client, "missed", 150) // members shorten their logs every 100 entries
			c.Heal()
		}
		panics := follower.WatchLog("failed to open snapshot backend")
		follower.Failpoint(t.Context(), "applyBeforeOpenSnapshot", `1*sleep("8s")`)
		lag()
		await(t, follower, "etcd_server_snapshot_apply_in_progress_total 1")
		// A leader that has sent a snapshot keeps its log for 30 s, so the second snapshot must come from another leader.
		if _, err := client.MoveLeader(t.Context(), memberID(t, client, nodes[2])); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(follower.Name(), "control") {
			lag()
		}
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
		defer cancel()
		if _, err := follower.Wait(ctx); err != nil {
			return compare(t, c, client)
		}
		if _, _, err := panics.Next(t.Context()); err != nil {
			t.Fatalf("%s has exited for another reason: %v", follower.Name(), err)
		}
		return "a follower panics: failed to open snapshot backend"
	}, dist.Args("--snapshot-catchup-entries=10"))
}

// A follower renames a snapshot over its database, and does not sync the directory. Closing the old database then
// saves the snapshot's index in it. If a power failure undoes the rename, the follower treats the old data as current.
//
// The control is a kill, which undoes nothing. There is one try, since a leader that has sent a snapshot keeps its log for 30 s.
//
//dist:nodes=3 program=etcd-3_7_3
//dist:nodes=3 program=etcd-3_7_3 group=control
func TestEtcdLostSnapshot(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		nodes := leaderAndFollowers(t, c)
		follower := nodes[1]
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		closed := follower.WatchLog("closed old backend file")
		c.Links(nodes[1:2], nodes).Both().Sever()
		want := put(t, dial(t, nodes[0]), "missed", 150) // members shorten their logs every 100 entries
		c.Heal()
		if _, _, err := closed.Next(ctx); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(follower.Name(), "control") {
			follower.PowerOff(ctx)
		}
		restart(t, follower)
		r, err := dial(t, follower).Get(ctx, "any")
		if err != nil {
			t.Fatal(err)
		}
		if r.Header.Revision < want {
			return symptomf("revision %d was acknowledged, and a linearizable read then returned revision %d", want, r.Header.Revision)
		}
		return ""
	}, dist.Args("--snapshot-catchup-entries=10"), dist.Env("ETCD_LOG_LEVEL=info"))
}

// A member saved the promotion of a learner only in the older of its two stores. Release 3.6 reads the newer
// store, and refuses to start if it finds two learners there.
//
//dist:nodes=3 program=etcd-3_5_17
//dist:nodes=3 program=etcd-3_5_22
func TestEtcd19557(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		nodes := leaderAndFollowers(t, c)
		ctx, client := t.Context(), dial(t, nodes[0])
		for _, n := range nodes[1:] { // each is replaced by a member of the next release
			id := memberID(t, client, n)
			n.Kill()
			_, removal := client.MemberRemove(ctx, id)
			added, addition := client.MemberAddAsLearner(ctx, []string{"http://" + n.Addr("peer")})
			_, wipe := n.Exec(ctx, "rm", "-r", "member")
			if err := errors.Join(removal, addition, wipe); err != nil {
				t.Fatal(err)
			}
			n.RestartAs(ctx, "etcd-3_6_18-existing")
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				if _, err := client.MemberPromote(ctx, added.Member.ID); err != nil {
					t.Error(err)
				}
			})
		}
		switch err := nodes[0].Try().RestartAs(ctx, "etcd-3_6_18-existing"); {
		case err == nil:
			return compare(t, c, client)
		case !strings.Contains(err.Error(), "too many learner members"):
			t.Fatal(err)
		}
		return "a cluster has no learner, and a member cannot be upgraded: too many learner members"
	}, dist.Args("--strict-reconfig-check=false")) // or each change has to wait for 5 s
}

// A follower retried an unanswered request for the commit index with the same ID. A deposed leader mistook late
// confirmations of the first request for confirmations of the retry, and so of all reads that had arrived in
// between. Pull request #21375, a first attempt at a fix, makes that rarer; #21399 gives each request its own ID.
//
//dist:nodes=3 program=etcd-3_5_17
//dist:nodes=3 program=etcd-3_6_18
func TestEtcd20418(t *testing.T) {
	reproduce(t, 2, func(t *testing.T, c *dist.Cluster) symptom {
		defer c.Heal()
		nodes := leaderAndFollowers(t, c)
		old, follower := dial(t, nodes[0]), dial(t, nodes[1])
		put(t, old, "before", 1)
		const delay = 3 * time.Second
		for d := delay / 20; d <= delay; d += delay / 20 { // after a sudden silence, the leader would step down
			c.Links(nodes[1:], nodes[:1]).Delay(d, 0)
			time.Sleep(300 * time.Millisecond)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*delay)
		defer cancel()
		go follower.Get(ctx, "any")
		time.Sleep(delay + 700*time.Millisecond) // it repeats its request every 500 ms, between its confirmations
		c.Links(nodes[:1], nodes[1:]).Cut()
		want := put(t, dial(t, leaderFirst(t, nodes[1:])[0]), "after", 1)
		if r, err := old.Get(ctx, "after/0"); err == nil && r.Header.Revision < want {
			return symptomf("revision %d was acknowledged, and a linearizable read then returned revision %d", want, r.Header.Revision)
		}
		return ""
	})
}
