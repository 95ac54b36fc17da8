package inject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/distkit/dist/internal/cluster/lease"
	proxies "github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/infra"
)

// Probe returns an error if the cluster lacks something that an op needs. It injects nothing. If an infrastructure error keeps it from
// finding out, the error is an *infra.Error.
func (l Lease) Probe(ctx context.Context, e fault.Entry) error {
	if l.Shared {
		return errors.New("the cluster is shared, and the fault would affect the other tests that use it: remove shared from the test")
	}
	if e.Kind.Needs&fault.NeedNetwork != 0 {
		return l.probeNetwork(e)
	}
	node, args := e.Targets[0].From, e.Op.Args
	check := lease.Op{Kind: lease.Check, Node: node, Fault: e.Op}
	switch {
	case e.Op.Kind == fault.Move:
		_, err := l.Do(ctx, check)
		return err
	case e.Kind.Needs&fault.NeedDisk != 0:
		_, err := l.onDisk(check)
		return fault.Unavailable(err)
	case e.Kind.Needs&fault.NeedClock != 0:
		return fault.Unavailable(infra.Mark(l.probeClock(ctx, e)))
	case e.Kind.Needs&fault.NeedSites != 0:
		_, err := l.Do(ctx, check)
		return infra.Mark(err)
	case e.Kind.Needs&fault.NeedFailpoints != 0:
		// Only the process knows the names of its failpoints. Switching off a failpoint that is already off changes nothing.
		if s, err := l.Look(node); err == nil && s.Up && !s.Paused && len(s.Failpoints) == 0 {
			off := fault.Op{Kind: fault.Failpoint, Args: fault.Args{Name: args.Name}}
			_, err := l.Do(ctx, lease.Op{Kind: lease.Inject, Node: node, Fault: off})
			return cmp.Or(errors.Unwrap(err), err) // without the name of the op
		}
	case args.Program != "" && l.Config.Programs[args.Program] == nil:
		return fmt.Errorf("%s has no [program.%s]", l.Config.File, args.Program)
	case args.Program != "" && l.Info.Nodes[node].Program == "":
		return errors.New("the node runs the test binary: use program= in the directive")
	}
	return nil
}

func (l Lease) probeNetwork(e fault.Entry) error {
	net, err := l.Faults()
	if err != nil && err == l.NoNetwork {
		return fault.Unavailable(err)
	}
	if err == nil && e.Kind.Needs&fault.NeedProxy != 0 {
		_, err = l.Proxy()
	}
	if err != nil || e.Kind.Needs&fault.NeedShaping == 0 || e.Op.IsRepair() {
		return err
	}
	if byKernel(net, e.Targets) {
		return fault.Unavailable(infra.Mark(namespaces.TryShaping()))
	}
	if proxy, ok := unwrap(net).(receiver); ok {
		return proxies.CheckLoss(conditions(fault.Ledger{e}), func() bool { return proxy.Receives(nil) })
	}
	return nil
}

// A receiver is a network that can lose only datagrams, and knows whether there are any.
type receiver interface {
	Receives(others func(netip.AddrPort) bool) bool
}
