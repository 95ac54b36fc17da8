package bugs

import (
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
)

// Members recorded an entry as applied before they had applied it. After a crash in that window they skipped the
// entry, and their data and revisions permanently differed from the other members'.
//
//dist:nodes=3 program=etcd-3_5_2
//dist:nodes=3 program=etcd-3_5_5
func TestEtcd13766(t *testing.T) {
	reproduce(t, 5, func(t *testing.T, c *dist.Cluster) symptom {
		nodes := leaderAndFollowers(t, c)
		client, follower := dial(t, nodes[0]), nodes[1]
		var many []clientv3.Op
		for i := range 10000 {
			many = append(many, clientv3.OpPut(fmt.Sprint("many/", i), "v"))
		}
		if _, err := client.Txn(t.Context()).Then(many...).Commit(); err != nil {
			t.Fatal(err)
		}
		written := make(chan error)
		for range 4 {
			go func() {
				for range 10 { // a condition on many keys widens the window
					_, err := client.Txn(t.Context()).If(clientv3.Compare(clientv3.Version("many/").WithPrefix(), ">", 0)).Then(clientv3.OpPut("k", "v")).Commit()
					written <- err
				}
			}()
		}
		for i := range 40 {
			if err := <-written; err != nil {
				t.Fatal(err)
			}
			if i == 20 {
				follower.Kill()
			}
		}
		if err := follower.Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		return compare(t, c, client)
	}, dist.Args("--max-txn-ops=10000"))
}

// A cluster of one member answered before the write was in its log.
// A crash at that moment lost what was acknowledged.
//
//dist:nodes=1 program=etcd-3_5_2
//dist:nodes=1 program=etcd-3_5_5
func TestEtcd14370(t *testing.T) {
	reproduce(t, 12, func(t *testing.T, c *dist.Cluster) symptom {
		n := c.Node(0)
		p, err := dial(t, n).Put(t.Context(), "large", strings.Repeat("x", 1400<<10))
		if err != nil {
			t.Fatal(err)
		}
		want := p.Header.Revision
		restart(t, n)
		r, err := dial(t, n).Get(t.Context(), "any")
		if err != nil {
			t.Fatal(err)
		}
		if r.Header.Revision < want {
			return symptomf("revision %d was acknowledged, and after the crash the last one is %d", want, r.Header.Revision)
		}
		return ""
	})
}

// A crash soon after a defragmentation made a member forget which entries it had applied.
// It applied them again, and its revision was too high from then on.
//
//dist:nodes=1 program=etcd-3_5_5
//dist:nodes=1 program=etcd-3_5_8
func TestEtcd14685(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		n := c.Node(0)
		client := dial(t, n)
		want := put(t, client, "k", 20)
		if _, err := client.Defragment(t.Context(), n.Addr("client")); err != nil {
			t.Fatal(err)
		}
		restart(t, n)
		r, err := dial(t, n).Get(t.Context(), "k/0")
		if err != nil {
			t.Fatal(err)
		}
		if r.Header.Revision != want {
			return symptomf("revision %d before the crash, %d after it, and nobody has written", want, r.Header.Revision)
		}
		return ""
	}, dist.Args("--backend-batch-interval=1h")) // nothing but the defragmentation commits
}

// A member took its revision from the newest key in its database. After a crash during a compaction, that key
// was missing if the last writes had been deletes, and the revision went backwards.
//
//dist:nodes=1 program=etcd-3_5_8
//dist:nodes=1 program=etcd-3_5_22
func TestEtcd17780(t *testing.T) {
	try := 0
	reproduce(t, 10, func(t *testing.T, c *dist.Cluster) symptom {
		n, client := c.Node(0), dial(t, c.Node(0))
		want := put(t, client, "k", 5)
		for i := range 5 {
			r, err := client.Delete(t.Context(), fmt.Sprint("k/", i))
			if err != nil {
				t.Fatal(err)
			}
			want = r.Header.Revision
		}
		if _, err := client.Compact(t.Context(), want); err != nil {
			t.Fatal(err)
		}
		// The compaction deletes a batch, and 10 ms later notes that it has finished: the crash has to come in between.
		try++
		time.Sleep(time.Duration(try) * time.Millisecond)
		restart(t, n)
		r, err := dial(t, n).Get(t.Context(), "any")
		if err != nil {
			t.Fatal(err)
		}
		if r.Header.Revision < want {
			return symptomf("revision %d before the crash, %d after it", want, r.Header.Revision)
		}
		return ""
	}, dist.Args("--experimental-compaction-batch-limit=10"))
}
