package etcd

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/election"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// TestExplore checks what etcd promises under any faults and maintenance: operations are linearizable,
// revisions never go back, and members agree on revision and hash. DIST_EXPLORE=5m searches.
//
// Two kinds of search take another build of etcd. -upgrade starts each trial on the previous minor release, and
// DIST_PROGRAM_ETCD_INSTRUMENT=go.etcd.io/... also looks for races in the server, raft and bbolt.
//
//dist:nodes=3 ports=client
func TestExplore(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		members := chooseSize(t)
		busy := choose(t, "busy", "busy", "quiet") == "busy"
		// Swarm testing (Groce et al., 2012): one feature can mask the bugs of another, so each trial omits some.
		requests := []request{put, remove, transact}
		for _, f := range features {
			if uses(t, f.name) {
				requests = append(requests, f.request)
			}
		}
		o := &operator{t: t}
		var options []explore.Option
		if members > 1 && uses(t, "membership") {
			options = append(options, explore.Action("remove", o.remove))
			options = append(options, spareSnapshots()...) // a new member is sent one
		}
		c, common := startMembers(t, members)
		if *upgrade {
			o.outdated, options = c.Nodes(), append(options, explore.Action("upgrade", o.upgrade))
		}
		writers := 0
		if busy && choose(t, "overloaded", "paced", "paced") == "overloaded" {
			writers = 50
		}

		revisions := &revisions{t: t}
		for _, n := range c.Nodes() {
			client, err := revisions.connect(n)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			o.clients = append(o.clients, client)
		}
		register := sync.OnceValue(func() *workload.Workload {
			return workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) {
				client, err := revisions.connect(n)
				return member{client: client}, err
			})
		})
		if busy { // a quiet cluster gets these clients only after the faults
			register()
		}
		stop := operate(t.Context(), o.clients, requests, writers)
		defer stop()
		t.Faults(c, append(options, common...)...)
		stop()
		for len(o.outdated) > 0 {
			if o.start(o.outdated[0]) != nil {
				return // it has failed the trial
			}
		}
		register().Check()
	})
}

func chooseSize(t *explore.T) int {
	return map[string]int{"single": 1, "cluster": 3}[choose(t, "single", "cluster", "cluster")]
}

// startMembers starts the cluster of a trial, and returns the options for its faults.
func startMembers(t *explore.T, members int) (_ *dist.Cluster, options []explore.Option) {
	if *faults != "" {
		options = append(options, explore.Only(strings.Split(*faults, ",")...))
	}
	snapshotCount, catchUp := "50", "10"
	if !uses(t, "snapshots") {
		snapshotCount, catchUp = "1000000", "1000000" // members keep their whole logs
	} else if members > 1 {
		options = append(options, spareSnapshots()...)
	}
	// Releases differ in these names, and ignore an unknown variable but not an unknown flag. 3.6 refuses to have both.
	program, env := "previous", []string{"ETCD_COMPACTION_BATCH_LIMIT=1", "ETCD_SNAPSHOT_CATCHUP_ENTRIES=" + catchUp}
	if !*upgrade {
		program, env = "etcd", append(env, "ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT=1", "ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES="+catchUp)
	}
	heartbeat, timeout := "20", "200"
	if *production {
		heartbeat, timeout = "100", "1000"
		options = append(options, explore.Lease(2*time.Second)) // a follower waits for up to twice the timeout
	}
	c := dist.Require(t, dist.Nodes(members), dist.Program(program), dist.Env(env...),
		dist.Args("--heartbeat-interval="+heartbeat, "--election-timeout="+timeout,
			"--strict-reconfig-check=false", // it refuses changes of membership for 5 s after any fault
			"--snapshot-count="+snapshotCount,
			choose(t, "--backend-batch-interval=1ms", "--backend-batch-interval=10ms", "--backend-batch-interval=10s")))
	var statuses []pb.MaintenanceClient // Client.Status would open a connection each time
	for _, n := range c.Nodes() {
		client, err := connect(n)
		if err != nil {
			t.Fatal(err)
		}
		statuses = append(statuses, pb.NewMaintenanceClient(client.ActiveConnection()))
		t.Cleanup(func() {
			client.Close()
			n.Kill() // a graceful stop waits for pending compactions, and 3.5.2 then panics
		})
	}
	return c, append(options, explore.Role("leader", election.Leader(c, func(ctx context.Context, n *dist.Node) (election.Status, error) {
		s, err := statuses[n.Index()].Status(ctx, &pb.StatusRequest{})
		return election.Status{Term: s.GetRaftTerm(), Leads: s.GetLeader() == s.GetHeader().GetMemberId()}, err
	})))
}

var (
	omit    = flag.String("omit", "", "choices that a search avoids, to search past a bug that it has found; as in history,single,no-snapshots")
	faults  = flag.String("faults", "", "the only kinds of fault that a search injects; as in pause,sever")
	upgrade = flag.Bool("upgrade", false, "have TestExplore start on the program \"previous\", and upgrade one member after the other")

	production = flag.Bool("production", false, "search with etcd's default timeouts, which are five times as long")

	// A member that loses power soon after it has received a snapshot may serve stale data from then on, and 3.7.3 has
	// no fix: see TestEtcdLostSnapshot in examples/bugs. So by default a cluster that may send snapshots has no power failures.
	lostSnapshots = flag.Bool("lost-snapshots", false, "have snapshots and power failures in the same trials")

	// A member that gets requests just after its removal may panic (etcd #21966), and 3.7.3 has no fix.
	removeRunning = flag.Bool("remove-running", false, "have TestExplore remove members without killing them first")
)

// spareSnapshots leaves out power failures, unless a flag has decided: see lostSnapshots.
func spareSnapshots() []explore.Option {
	if *lostSnapshots || *faults != "" {
		return nil
	}
	return []explore.Option{explore.Without("power-off")}
}

func choose(t *explore.T, values ...string) string {
	t.Helper()
	omitted := func(v string) bool {
		return slices.Contains(strings.Split(*omit, ","), strings.ReplaceAll(v, " ", "-"))
	}
	return explore.Choose(t, slices.DeleteFunc(values, omitted)...)
}

func uses(t *explore.T, feature string) bool {
	t.Helper()
	return choose(t, feature, "no "+feature) == feature
}

// A request exercises a part of the API that workload.Register does not, on a few keys of its own. revision is
// the revision of the last answer.
type request func(ctx context.Context, c *clientv3.Client, revision int64)

func anyKey() string { return fmt.Sprint("key/", rand.IntN(4)) }

func put(ctx context.Context, c *clientv3.Client, _ int64)    { c.Put(ctx, anyKey(), "put") }
func remove(ctx context.Context, c *clientv3.Client, _ int64) { c.Delete(ctx, anyKey()) }

func transact(ctx context.Context, c *clientv3.Client, revision int64) {
	unchanged := clientv3.Compare(clientv3.ModRevision("").WithPrefix(), "<", revision+1)
	c.Txn(ctx).If(unchanged).Then(clientv3.OpDelete(anyKey())).Else(clientv3.OpPut(anyKey(), "else")).Commit()
}

// features are requests rather than actions, because actions run only a few times in a trial: etcd #17780 and
// #14685 need a crash between a compaction or a defragmentation and the next commit.
var features = []struct {
	name string
	request
}{
	{"compaction", func(ctx context.Context, c *clientv3.Client, revision int64) {
		c.Compact(ctx, revision, clientv3.WithCompactPhysical())
	}},
	{"defragmentation", func(ctx context.Context, c *clientv3.Client, _ int64) { c.Defragment(ctx, c.Endpoints()[0]) }},
	{"history", func(ctx context.Context, c *clientv3.Client, revision int64) {
		c.Txn(ctx).Then(clientv3.OpGet(anyKey(), clientv3.WithRev(revision-rand.Int64N(10))), clientv3.OpPut(anyKey(), "then")).Commit()
	}},
}

// operate sends random requests to random members, one at a time, until it is stopped. Errors are to be expected.
// Beside that, writers put keys as fast as they can, which the paced clients of a workload do not.
func operate(ctx context.Context, clients []*clientv3.Client, requests []request, writers int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for i := range writers {
		wg.Go(func() {
			for ctx.Err() == nil {
				put(ctx, clients[i%len(clients)], 0)
			}
		})
	}
	wg.Go(func() {
		for ctx.Err() == nil {
			ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
			c := clients[rand.IntN(len(clients))]
			if r, err := c.Get(ctx, anyKey()); err == nil {
				requests[rand.IntN(len(requests))](ctx, c, r.Header.Revision)
			}
			cancel()
		}
	})
	return func() { cancel(); wg.Wait() }
}

// revisions checks that no answer has a lower revision than an answer that preceded its request.
type revisions struct {
	t      testing.TB
	mu     sync.Mutex
	latest int64
	failed bool
}

// connect returns a client whose answers are checked.
func (r *revisions) connect(n *dist.Node) (*clientv3.Client, error) {
	return connect(n, grpc.WithChainUnaryInterceptor(func(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		r.mu.Lock()
		before := r.latest
		r.mu.Unlock()
		if err := invoke(ctx, method, request, reply, cc, opts...); err != nil {
			return err
		}
		var got, want int64
		switch reply := reply.(type) {
		case *pb.PutResponse:
			got, want = reply.Header.Revision, before+1
		case *pb.RangeResponse, *pb.DeleteRangeResponse, *pb.TxnResponse:
			got, want = reply.(interface{ GetHeader() *pb.ResponseHeader }).GetHeader().Revision, before
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.latest = max(r.latest, got); got < want && !r.failed {
			r.failed = true
			r.t.Errorf("the revision went back: after %d, %s answered %s with %d", before, n.Name(), method, got)
		}
		return nil
	}))
}
