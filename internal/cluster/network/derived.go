package network

import (
	"fmt"
	"maps"
	"slices"
)

// A DerivedPort is a port whose number is another port's number plus an offset.
type DerivedPort struct {
	Base   string // the name of a port that is not derived itself
	Offset int    // may be negative
}

// A family is a port and the ports that are derived from it, as offsets by name.
type family map[string]int

// families groups ports that have to be chosen together.
func (a *Allocator) families(names []string, derived map[string]DerivedPort) ([]family, error) {
	var all []family
	for _, base := range names {
		if d, ok := derived[base]; ok {
			if _, chained := derived[d.Base]; chained || !slices.Contains(names, d.Base) {
				return nil, fmt.Errorf("port %s is derived from %s, which is unknown or derived itself", base, d.Base)
			}
			continue
		}
		f, offsets := family{base: 0}, []int{0}
		for _, name := range names {
			if d, ok := derived[name]; ok && d.Base == base {
				if slices.Contains(offsets, d.Offset) {
					return nil, fmt.Errorf("port %s is %s%+d, as is another port: give them different offsets", name, base, d.Offset)
				}
				f[name], offsets = d.Offset, append(offsets, d.Offset)
			}
		}
		if span := slices.Max(offsets) - slices.Min(offsets); span > a.ports[1]-a.ports[0] {
			return nil, fmt.Errorf("%w: %s and the ports derived from it are %d apart, and must all be in %d-%d", ErrTooSmall, base, span, a.ports[0], a.ports[1])
		}
		all = append(all, f)
	}
	return all, nil
}

// near maps a port of the range to a base for which the whole family is in the range. It returns the base, and the numbers of all
// members.
func (f family) near(port int, within [2]int) (base int, ports []int) {
	ports = slices.Sorted(maps.Values(f))
	first, last := within[0]-ports[0], within[1]-ports[len(ports)-1]
	base = first + (port-within[0])%(last-first+1)
	for i := range ports {
		ports[i] += base
	}
	return base, ports
}
