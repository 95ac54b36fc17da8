package etcd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// The program "existing" must be the same build as "etcd", and the setting "like" does not inherit environment variables.
func init() {
	for _, key := range []string{"PACKAGE", "COMMAND", "INSTRUMENT", "READY_PATH"} {
		if value, ok := os.LookupEnv("DIST_PROGRAM_ETCD_" + key); ok {
			os.Setenv("DIST_PROGRAM_EXISTING_"+key, value)
		}
	}
}

// An operator has the actions of a trial. They run one at a time.
type operator struct {
	t        *explore.T
	clients  []*clientv3.Client // by the index of their node
	outdated []*dist.Node       // those that run the previous release
}

// upgrade restarts a member as the current release. If n is already upgraded, it picks another member.
func (o *operator) upgrade(ctx context.Context, n *dist.Node) error {
	if len(o.outdated) == 0 {
		return errors.New("all members have been upgraded")
	}
	if !slices.ContainsFunc(o.outdated, same(n)) {
		n = o.outdated[0].Try()
	}
	// There is no way back: once all members have run the current release, the previous one refuses their data.
	explore.ExpectExit(ctx, n)
	explore.Undo(ctx, func(context.Context) error { return o.start(n) })
	return n.Stop(ctx)
}

// same compares nodes by index, since Try returns a copy.
func same(n *dist.Node) func(*dist.Node) bool {
	return func(other *dist.Node) bool { return other.Index() == n.Index() }
}

// start restarts a node as the current release. The release may have to be built, which takes longer than an action's timeout.
func (o *operator) start(n *dist.Node) error {
	err := n.RestartAs(o.t.Context(), "existing")
	if err == nil {
		o.outdated = slices.DeleteFunc(o.outdated, same(n))
	}
	return err
}

// remove takes a member out of a cluster of three. The other two are a quorum before and after,
// and keep their data, so the cluster recovers from whatever faults come meanwhile.
func (o *operator) remove(ctx context.Context, n *dist.Node) error {
	explore.ExpectExit(ctx, n)
	explore.Undo(ctx, func(ctx context.Context) error { return o.rejoin(ctx, n) })
	if !*removeRunning {
		n.Kill()
	}
	return o.expel(ctx, n)
}

// others returns the clients of all members but one.
func (o *operator) others(n *dist.Node) []*clientv3.Client {
	return slices.Delete(slices.Clone(o.clients), n.Index(), n.Index()+1)
}

func peerURLs(n *dist.Node) []string { return []string{"http://" + n.Addr("peer")} }

// expel removes the member that has a node's address, if there is one.
func (o *operator) expel(ctx context.Context, n *dist.Node) error {
	client := o.others(n)[0]
	list, err := client.MemberList(ctx)
	if err != nil {
		return err
	}
	for _, m := range list.Members {
		if slices.Equal(m.PeerURLs, peerURLs(n)) {
			_, err = client.MemberRemove(ctx, m.ID)
		}
	}
	return err
}

// rejoin makes a new member of a node: a learner without data, which is then promoted. Any request may fail
// and still take effect, so each attempt starts over. A member that is in the cluster never loses its data.
func (o *operator) rejoin(ctx context.Context, n *dist.Node) error {
	if err := errors.Join(n.Kill(), o.expel(ctx, n)); err != nil {
		return err
	}
	others := o.others(n)
	// An ID is a hash of the address and the current second, and the ID of a removed member is refused.
	added, err := despite(rpctypes.ErrMemberNotFound, func() (*clientv3.MemberAddResponse, error) {
		return others[0].MemberAddAsLearner(ctx, peerURLs(n))
	})
	if err != nil {
		return err
	}
	// The node takes its ID from the first member that answers. After a linearizable read, both know the new one.
	if _, err := others[1].MemberList(ctx); err != nil {
		return err
	}
	if err := wipe(ctx, n); err != nil { // Replace cannot change the program
		return err
	}
	if err := o.start(n); err != nil {
		return err
	}
	_, err = despite(rpctypes.ErrMemberLearnerNotReady, func() (*clientv3.MemberPromoteResponse, error) {
		return others[0].MemberPromote(ctx, added.Member.ID)
	})
	return err
}

// wipe removes a member's data. A simulation runs no commands, and a pod has neither a process nor a directory on this machine.
func wipe(ctx context.Context, n *dist.Node) error {
	if n.PID() != 0 {
		return os.RemoveAll(filepath.Join(n.Dir(), "member"))
	}
	_, err := n.Exec(ctx, "rm", "-rf", "member")
	return err
}

// despite retries a request while it fails with the given refusal, at most until the request's context is done.
func despite[T any](refusal error, request func() (T, error)) (T, error) {
	for {
		if r, err := request(); !errors.Is(err, refusal) {
			return r, err
		}
		time.Sleep(20 * time.Millisecond)
	}
}
