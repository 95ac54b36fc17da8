package inject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/backend"
	proxies "github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/text/plural"
)

// links executes the ops on the network.
type links struct {
	lease Lease
	// severed are the links whose connections are reset when they are no longer cut. A cut can
	// outlast the op that has severed them, and nothing crosses it, not even a reset.
	severed map[fault.Target]bool
	cleared sync.Once // clears an earlier test's hits from the meter
}

// conditions computes the state of each link from the active ops. Ops that overlap act like
// hops of one path: delays add up, the lowest bandwidth counts, and each loss takes its share.
func conditions(active fault.Ledger) map[network.Pair]network.Condition {
	all := make(map[network.Pair]network.Condition)
	for _, e := range active {
		if e.Kind.Effect == 0 {
			continue
		}
		a := e.Op.Args
		for _, t := range e.Targets {
			c := all[network.Pair(t)]
			c.Cut = c.Cut || e.Kind.Effect&fault.Held != 0
			switch e.Op.Kind {
			case fault.Delay:
				c.Delay, c.Jitter = min(c.Delay+a.Delay, fault.MaxDelay), min(c.Jitter+a.Jitter, fault.MaxDelay)
				c.Seed = cmp.Or(c.Seed, e.Op.Seed) // a delay does not change what is lost
			case fault.Bandwidth:
				c.Bandwidth = min(cmp.Or(c.Bandwidth, a.Rate), a.Rate)
			case fault.Loss:
				c.Loss, c.Seed = c.Loss+a.Fraction*(1-c.Loss), e.Op.Seed
			case fault.ReorderDatagrams:
				c.Reorder += a.Fraction * (1 - c.Reorder)
				c.Lag, c.Seed = max(c.Lag, a.Delay), cmp.Or(c.Seed, e.Op.Seed)
			case fault.DuplicateDatagrams:
				c.Duplicate += a.Fraction * (1 - c.Duplicate)
				c.Lag, c.Seed = max(c.Lag, a.Delay), cmp.Or(c.Seed, e.Op.Seed)
			}
			all[network.Pair(t)] = c
		}
	}
	return all
}

func (l *links) Execute(_ context.Context, c fault.Change) (fault.Result, error) {
	net, err := l.lease.Faults()
	if err == l.lease.Unprepared && c.Op.Kind == fault.Heal { // distgen does not prepare a cluster for a heal alone
		return fault.Result{}, nil
	}
	if err == nil && c.Kind.Needs&fault.NeedProxy != 0 {
		_, err = l.lease.Proxy()
	}
	switch {
	case err != nil:
		return fault.Result{}, failed(c, err)
	case c.Tracked != nil:
		return fault.Result{Count: c.Tracked}, nil
	case fault.OnMessages(c.Op.Kind):
		return fault.Result{}, failed(c, errors.New("only a search can inject faults into individual messages: use explore.Run, or delay the link"))
	case c.Op.Kind == fault.Reset:
		n, err := net.Reset(pairs(c.Targets))
		return fault.Result{Hits: int64(n), Detail: connections(n)}, failed(c, l.lease.withNames(err))
	}

	var r fault.Result
	if missesDials(net, c.Entry) {
		r.Limits = []string{dialLimits}
	}
	meter := meterOf(net)
	if meter != nil {
		l.cleared.Do(meter.Clear)
		// Until the change is complete, traffic may be hit by the old ops or by the new op.
		meter.Watch(append(slices.Clip(c.Before), c.Entry))
	}
	if id := c.Op.ID; meter != nil && !byKernel(net, c.Targets) {
		r.Count = func() int64 { return meter.Hits(id) }
	} else if c.Op.Lasts() {
		r.Hits = fault.Unknown
	}
	next := conditions(c.After)
	resetErr := l.resetSevered(net, next)
	err = net.Set(next)
	active := c.Before
	if _, refused := errors.AsType[*network.Unsupported](err); !refused {
		r.Anyway, active = true, c.After // even if some traffic has bypassed the fault
	}
	severed := active.Links(fault.Broken)
	maps.Copy(severed, l.severed)
	l.severed = severed
	if proxy, err := l.lease.Proxy(); err == nil {
		proxy.SetSevered(severed)
		if c.Op.Undoes != 0 { // the brief outages of schedules and searches stand for outages of any length
			proxy.ExpireKeepAlives()
		}
		if n := proxy.HalfOpen(); n > 0 && c.Op.Kind == fault.Heal {
			r.Detail = halfOpen(n)
		}
	}
	if meter != nil {
		meter.Watch(active)
	}
	return r, failed(c, l.lease.withNames(errors.Join(resetErr, err)))
}

// resetSevered resets the connections of severed links that are about to heal. They are still cut, so no data that is waiting at
// the cut can arrive.
func (l *links) resetSevered(net network.Faults, next map[network.Pair]network.Condition) error {
	var healing []fault.Target
	for t := range l.severed {
		if !next[network.Pair(t)].Cut {
			healing = append(healing, t)
			delete(l.severed, t)
		}
	}
	if healing == nil {
		return nil
	}
	if proxy, err := l.lease.Proxy(); err == nil {
		return proxy.ResetSevered(healing)
	}
	_, err := net.Reset(pairs(healing))
	return err
}

func (l *links) Close() error {
	net, err := l.lease.Faults()
	if err != nil {
		return nil // without a network there are no faults to end
	}
	if proxy, err := l.lease.Proxy(); err == nil {
		proxy.SetSevered(nil)
		defer proxy.ResetHalfOpen() // neither the nodes' cleanups nor the next test may wait on one
	}
	if err := net.Set(nil); err != nil {
		return fmt.Errorf("network faults by %v: %w", net, l.lease.withNames(err))
	}
	return nil
}

// lostPower tells the links, if the cluster has any, when a node lost power.
func (l Lease) lostPower(node int, at time.Time) {
	if proxy, err := l.Proxy(); err == nil {
		proxy.PowerOff(node, at)
	}
}

// Faults returns the network that injects faults, or an error that says why the cluster cannot have network faults.
func (l Lease) Faults() (network.Faults, error) {
	if l.Shared { // the owner of the cluster refuses all other faults
		return nil, errors.New("the cluster is shared, and the fault would affect the other tests that use it")
	}
	if l.Network == nil {
		return nil, cmp.Or(l.NoNetwork, l.Unprepared)
	}
	return l.Network, nil
}

// Proxy implements fault.Cluster.Proxy.
func (l Lease) Proxy() (fault.Proxy, error) {
	net, err := l.Faults()
	if err != nil {
		return nil, err
	}
	proxy, ok := unwrap(net).(fault.Proxy)
	switch {
	case net.Backend() == namespaces.Backend:
		return nil, fmt.Errorf(`the network backend is %v, so no proxy sees the traffic between nodes: set faults = "links" in [network]`, net)
	case !ok:
		return nil, errors.New(`the test cannot see the traffic between pods: set engine = "process" in [cluster]`)
	}
	return namingProxy{proxy, l}, nil
}

// A namingProxy names the nodes in its errors. A network knows only their indexes.
type namingProxy struct {
	fault.Proxy
	lease Lease
}

func (p namingProxy) Untapped() ([]netip.AddrPort, error) {
	addrs, err := p.Proxy.Untapped()
	return addrs, p.lease.withNames(err)
}

// unwrap returns the backend that was chosen.
func unwrap(net network.Faults) network.Faults {
	if chosen, ok := net.(*backend.Network); ok {
		return chosen.Faults
	}
	return net
}

// byKernel reports whether the kernel injects the faults on any of these links, rather than a proxy.
func byKernel(net network.Faults, targets []fault.Target) bool {
	return net.Backend() == namespaces.Backend && slices.ContainsFunc(targets, func(t fault.Target) bool { return !t.OfClient() })
}

// dialLimits is logged for a fault that misses dials.
const dialLimits = "in containers and pods, and on some emulations of Linux, this fault does not slow or block a dial, so no connect timeout fires"

// missesDials reports whether an op should hold up a TCP handshake on some link, but a proxy completes the handshake there.
func missesDials(net network.Faults, e fault.Entry) bool {
	if front := frontOf(net); simulated.On || front != nil && front.HoldsDials() {
		return false
	}
	return slices.ContainsFunc(e.Targets, func(t fault.Target) bool {
		blocks := e.Kind.Effect&fault.Held != 0 && t.To != fault.Client // a client that loses only replies is meant to connect
		return (blocks || e.Op.Kind == fault.Delay) && !byKernel(net, []fault.Target{t})
	})
}

// frontOf returns the links through which the test reaches the nodes; nil if there are none in this process.
func frontOf(net network.Faults) *proxies.Network {
	chosen, _ := net.(*backend.Network)
	return chosen.Proxies()
}

// meterOf returns the meter of a network, or nil for a backend that cannot count hits.
func meterOf(net network.Faults) *fault.Meter {
	if proxy, ok := unwrap(net).(fault.Proxy); ok {
		return proxy.Meter()
	}
	if front := frontOf(net); front != nil {
		return front.Meter()
	}
	return nil
}

func pairs(targets []fault.Target) []network.Pair {
	all := make([]network.Pair, len(targets))
	for i, t := range targets {
		all[i] = network.Pair(t)
	}
	return all
}

type connections int

func (n connections) String() string { return plural.Of(int(n), "connection") }

type halfOpen int

func (n halfOpen) String() string {
	return fmt.Sprintf("%v left half-open by a power failure", connections(n))
}

var placeName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\bnode-[0-9]+\b`) })

// withNames replaces "node-N" in an error of the network with the real names of the nodes, which differ in groups. The network
// itself knows only their indexes.
func (l Lease) withNames(err error) error {
	if err == nil {
		return nil
	}
	nodes := l.Info.Nodes
	return &namedError{err, placeName().ReplaceAllStringFunc(err.Error(), func(name string) string {
		if n, err := strconv.Atoi(strings.TrimPrefix(name, "node-")); err == nil && 1 <= n && n <= len(nodes) {
			return nodes[n-1].Name
		}
		return name
	})}
}

type namedError struct {
	error
	text string
}

func (e *namedError) Error() string { return e.text }
func (e *namedError) Unwrap() error { return e.error }
