package distkit

import (
	"errors"
	"strings"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/runtime/diagnostics"
)

// checkFaults tries by what the network between nodes can have faults here, by
// having some, and says which of the backends a cluster gets.
func checkFaults(c *check, cfg *config.Config) *check {
	byLinks := func() error {
		n, err := links.New(func() []int { return nil })
		if err != nil {
			return reason(err)
		}
		return n.Close()
	}()
	byNamespaces := namespaces.Try()
	tell := func(backend string, err error) {
		text := backend + " work"
		if err != nil {
			text = backend + " do not work: " + err.Error()
		}
		c.Details = append(c.Details, text)
	}
	c.Details = append(c.Details, "needed for "+faultsNeeding(fault.NeedNetwork))
	tell(links.Backend, byLinks)
	if err := nettrace.Available(); err != nil && byLinks == nil {
		c.Details = append(c.Details, "brief traffic that bypasses the links goes undetected: "+err.Error())
	}
	tell(namespaces.Backend, byNamespaces)
	if byNamespaces != nil {
		for _, s := range diagnostics.NamespaceSwitches() {
			c.Details = append(c.Details, s.Name+" is "+s.Value+" ("+s.Remedy+")")
		}
	} else if err := namespaces.TryShaping(); err != nil {
		c.Details = append(c.Details, "namespaces cannot inject latency, bandwidth limits or packet loss: "+reason(err).Error(), "only links can inject "+faultsNeeding(fault.NeedShaping))
	} else {
		c.Details = append(c.Details, "namespaces also support latency, bandwidth limits and packet loss")
	}
	wanted := cfg.Network.Faults
	switch {
	case wanted == namespaces.Backend && byNamespaces != nil, wanted == links.Backend && byLinks != nil:
		return c.warn("network.faults is %q, which does not work here: tests with network faults fail", wanted)
	case wanted == namespaces.Backend && cfg.Network.Addresses == string(network.Ports):
		return c.warn("network.faults is %q, and with network.addresses = %q nodes share an address: tests with network faults fail", wanted, cfg.Network.Addresses)
	case wanted == namespaces.Backend:
		return c.ok("by namespaces, as configured")
	case wanted == links.Backend:
		return c.ok("by links, as configured")
	case byLinks == nil:
		return c.ok("by links, which auto prefers")
	case byNamespaces == nil:
		return c.ok("by namespaces, because links do not work")
	}
	return c.warn("unavailable: tests with network faults fail")
}

// reason is why something is unsupported, without what that is.
func reason(err error) error {
	if u, ok := errors.AsType[*network.Unsupported](err); ok {
		return errors.New(u.Why)
	}
	return err
}

func faultsNeeding(need fault.Need) string { return strings.Join(fault.Needing(need), ", ") }
