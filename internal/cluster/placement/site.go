package placement

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/sys/nettrace"
)

// A Site is where one node runs.
type Site struct {
	Engine engine.Engine

	Namespace *namespaces.Host // nil: the network of this process
	Pod       *engine.Away     // nil: this machine
	Container netip.Addr       // zero if the node is not a container

	// Dial connects to an address that a container binds, if this process cannot reach it directly.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	index     int
	addresses *atomic.Pointer[addresses] // they change when the node moves
	links     *links.Network             // nil unless it is a process of this machine behind links
	proxies   *links.Network             // through which the test reaches it; may be nil
	traced    bool
	podEnv    func([]string) []string
}

// addresses are those of one node, by port name.
type addresses struct {
	dial, listen map[string]string
	lease        *network.Lease
}

// Addr returns the addresses that others dial, by port name. The caller must not change the map.
func (s *Site) Addr() map[string]string { return s.addresses.Load().dial }

// Listen is like Addr, for the addresses that the node binds.
func (s *Site) Listen() map[string]string { return s.addresses.Load().listen }

// Site returns the site of a node that has these ports.
func (p *Placement) Site(node int, ports []string) Site {
	s := Site{Engine: p.Engine, Namespace: p.network.Host(node), index: node, addresses: new(atomic.Pointer[addresses]), podEnv: p.podEnv}
	s.proxies = p.network.Proxies()
	first := &addresses{dial: make(map[string]string), listen: make(map[string]string), lease: p.addrs}
	for _, port := range ports {
		first.dial[port], first.listen[port] = p.addr(node, port), p.listen(node, port)
	}
	s.addresses.Store(first)
	switch {
	case p.simulated != nil:
		s.Engine = p.simulated[node]
	case p.pods != nil:
		s.Pod = p.pods.Away(node)
	case p.containers.has(node):
		s.Engine, s.Container = p.containers.engine, p.containers.nodes[node].addr
		if p.containers.relayed {
			s.Dial = p.containers.engine.Dial
		}
	case p.network != nil:
		s.links, _ = p.network.Faults.(*links.Network)
		s.traced = s.links != nil && nettrace.Enabled(p.request.Network.Trace)
	}
	return s
}

// Disk returns a disk for the directory of a node, or why it cannot have one.
func (p *Placement) Disk(node int, dir string) (*volume.Volume, error) {
	switch {
	case p.pods != nil:
		return nil, errors.New(`nodes in pods have no disks that can fail: set engine = "process" in [cluster]`)
	case !p.request.Disks:
		return nil, lease.ErrNoDisks
	case p.simulated != nil:
		return p.simulated[node].Disk(dir), nil
	}
	if err := volume.Try(); err != nil {
		return nil, err
	}
	if p.containers.has(node) {
		return nil, lease.ErrNoDisks
	}
	return volume.New(dir), nil
}

// Local reports whether the node's directory is on this machine.
func (s *Site) Local() bool { return s.Pod == nil && !s.Container.IsValid() }

// Env returns the part of an environment that the node gets.
func (s *Site) Env(env []string) []string {
	if s.podEnv != nil {
		return s.podEnv(env)
	}
	return env
}

// PrepareLinks readies the links for the node's next process, and returns its launch.Options.Trace.
func (s *Site) PrepareLinks() *nettrace.Tracer {
	s.proxies.SetDown(s.index, false)
	if s.links != nil {
		if s.links.Prepare(s.index); s.traced {
			return s.links.Tracer(s.index)
		}
	}
	return nil
}

// RefuseDials makes the proxies refuse dials to the node, which has no process, until PrepareLinks.
func (s *Site) RefuseDials() { s.proxies.SetDown(s.index, true) }

// HoldPorts keeps other processes from taking the ports of a node that is down.
func (s *Site) HoldPorts() { s.addresses.Load().lease.Hold(slices.Collect(maps.Values(s.Listen()))...) }

// FreePorts lets the node bind its ports again.
func (s *Site) FreePorts() { s.addresses.Load().lease.Free(slices.Collect(maps.Values(s.Listen()))...) }
