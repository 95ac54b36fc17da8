package fusefs

import (
	"maps"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/fault/point"
)

// points are the crash points that a node has passed since the test last asked. d.triggers.mu guards them.
type points struct {
	passed map[string]bool
	namer  point.Namer
	of     *connection // the connection whose process the namer follows
}

// pass returns the name of the crash point before a request, and records that the node has passed it. It returns ""
// if the request is not a crash point.
func (c *connection) pass(r *request) string {
	if r.op == volume.Read || r.header.Opcode == opSyncfs {
		return ""
	}
	names, to := c.d.namesOf(r), ""
	if len(names) > 1 {
		to = names[0]
	}
	if slices.Contains(names, "") { // no crash can leave a removed file behind
		return ""
	}
	verb, _, _ := strings.Cut(r.verb(), " ")
	p := &c.d.points
	if p.of != c {
		p.of, p.namer = c, point.Namer{}
	}
	if p.passed == nil {
		p.passed = make(map[string]bool)
	}
	name := p.namer.Name(verb, names[len(names)-1], to)
	if len(p.passed) < point.Max {
		p.passed[name] = true
	}
	return name
}

func (d *Disk) takePoints() []string {
	d.triggers.mu.Lock()
	defer d.triggers.mu.Unlock()
	defer clear(d.points.passed)
	return slices.Sorted(maps.Keys(d.points.passed))
}
