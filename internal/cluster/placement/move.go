package placement

import (
	"errors"

	"github.com/distkit/dist/internal/cluster/network/links"
)

// CheckMove returns an error if the node of a site cannot get other addresses.
func (p *Placement) CheckMove(s *Site, isEmbedded bool) error {
	switch {
	case isEmbedded: // its server may choose them
	case len(s.Addr()) == 0:
		return errors.New("the node has no ports: declare them, with ports= in the directive or in its program")
	case p.pods != nil || p.containers != nil:
		return errors.New("addresses are fixed in a cluster with containers or pods: run all of its nodes as processes")
	case s.Namespace != nil:
		return errors.New(`a network namespace keeps its address: set faults = "links" in [network]`)
	}
	return nil
}

// Move gives new addresses to the node of a site, which must be down and pass CheckMove. The old ones stay leased, so that nothing
// else answers there.
func (p *Placement) Move(s *Site, ports []string) error {
	if len(ports) == 0 { // only an embedded node gets here, and only in a simulation
		p.simulated[s.index].Retire()
		return nil
	}
	front, behind := 0, 0
	if p.network != nil {
		behind = 1
	}
	leased, err := p.lease(behind+1, p.request.Ports()) // all ports, since one may be derived from another
	if err != nil {
		return err
	}
	p.mu.Lock()
	p.later = append(p.later, leased)
	p.mu.Unlock()
	s.proxies.Retire(s.index)
	next := &addresses{dial: make(map[string]string), listen: make(map[string]string), lease: leased}
	for _, port := range ports {
		dial, listen := leased.Addr(front, port), leased.Addr(behind, port)
		next.dial[port], next.listen[port] = dial, listen
		if err := p.route(s, dial, listen); err != nil {
			return err
		}
	}
	s.RefuseDials()
	s.addresses.Store(next)
	return nil
}

// route makes the network lead from an address that others dial to one that the node binds.
func (p *Placement) route(s *Site, dial, listen string) error {
	if p.simulated != nil {
		p.simulated[s.index].Declare(dial, listen)
	} else if p.network != nil {
		return p.network.Faults.(*links.Network).Serve(s.index, dial, listen)
	}
	return nil
}
