package manager

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/attached"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/inject"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Faults returns the injector of the lease's faults.
func (l *Lease) Faults() *fault.Injector { return l.faults }

// prepareFaults gives the lease its injector.
func (l *Lease) prepareFaults(info lease.Info) {
	l.faults = fault.New(fault.Cluster{
		Test:      l.Test(),
		Ready:     l.WaitHealthy,
		Nodes:     inject.Nodes(info, l.Request.Config.Programs, isAway(l.Request.Config)),
		Executors: inject.Executors(l.target()),
		Allow:     l.allowFault,
		Probe:     l.target().Probe,
		Inventory: l.target().Inventory,
		Points:    l.target().Points,
		Proxy:     l.target().Proxy,
		Running:   func(node int) bool { return l.Nodes[node].Running() },
		Serves:    l.held.Calls.Serves,
		Exit:      l.target().Exit,
		AwaitExit: l.target().AwaitExit,
		Lost:      l.explainExit,
		LogFile:   func(node int) string { return l.Nodes[node].Log() },
		Seed:      func() (uint64, error) { return seedOf(l.Test()) },
		Record:    l.recordOp,
	})
	if proxy, err := l.target().Proxy(); err == nil {
		l.meter = proxy.Meter()
	}
}

// NoteCall records that the test puts the node to work without the network.
func (n *Node) NoteCall() {
	if meter := n.lease.meter; meter != nil {
		meter.Called(n.place)
	}
}

// WasWithstood reports whether the nodes at the links of a fault have served the test while it was active.
func (l *Lease) WasWithstood(a fault.Applied) bool {
	return l.meter != nil && l.meter.WasWithstood(a.Op.ID)
}

// explainExit returns the error that explains why a node is down, and records its diagnosis.
func (l *Lease) explainExit(ctx context.Context, node int) error {
	err := l.target().Lost(ctx, node)
	l.recordError(l.Nodes[node].Name(), err)
	return err
}

func (l *Lease) target() inject.Lease {
	return inject.Lease{
		Lease: l.held, Config: l.Request.Config, Shared: l.Request.Requirement.Shared, Unprepared: l.Request.unprepared(), Adapt: l.adapt,
		Moved: func(node int, now lease.NodeInfo) { l.Nodes[node].moved.Store(&now) },
	}
}

// allowFault returns why the test cannot inject any fault now.
func (l *Lease) allowFault(do string) error {
	if l.held.Attached {
		return attached.NoFaults(do, l.ID)
	}
	if l.Request.lacksSimulation() {
		return fmt.Errorf("%s: %w", do, fault.ErrNotSimulated)
	}
	return l.usable(do)
}

// lacksSimulation reports whether embedded nodes run on real Go, where no fault can reach them.
func (r *Request) lacksSimulation() bool { return needs.Embeds(r.Requirement) && !simulated.On }

// unprepared says why a cluster cannot have network faults.
func (r *Request) unprepared() error {
	if r.Faults {
		return errors.New("the nodes have no ports: declare the ports they communicate on, with ports= in the directive or dist.Ports")
	}
	return fault.Unprepared(errors.New("the cluster was not prepared for network faults: run go generate; if that does not help, distgen cannot see the call, because it goes through an interface or a function value: name the method in the test: _ = (*dist.Cluster).Partition"))
}

// endFaults heals the network and the disks, which the nodes' cleanups may need.
func (l *Lease) endFaults() (notes []string, problems []lease.Problem) {
	for _, err := range l.faults.Close() {
		if !errors.Is(err, fault.ErrIneffective) || l.Request.Terms.MayMiss && errors.Is(err, fault.ErrMissed) {
			notes = append(notes, err.Error())
			continue
		}
		d := diagnostics.Diagnose(diagnostics.Failure{
			Phase: diagnostics.PhaseStop, Code: diagnostics.FaultIneffective, Op: "trust the result of " + l.Test(),
			Err: err, Details: strings.Split(err.Error(), "\n")[1:],
		})
		problems = append(problems, lease.Problem{Diagnosis: d, Fails: true})
	}
	return notes, problems
}

// recordOp writes the event of an op.
func (l *Lease) recordOp(f fault.Event) {
	op := f.Op
	e := events.Event{Kind: events.Fault, ID: uint64(max(op.ID, 0)), What: op.Kind, Text: f.Text}
	switch {
	case len(op.Nodes) != 1:
	case len(op.Peers) == 0 || op.Kind == fault.Isolate:
		e.Node = op.Nodes[0]
	case len(op.Peers) == 1:
		e.Node, e.Peer = op.Nodes[0], op.Peers[0]
	}
	if f.Ended {
		e.Kind, e.At, e.Hits = events.FaultDone, l.Request.sinks.Events.Since(f.Began), &f.Hits
		l.record(e)
		return
	}
	e.Op, _ = json.Marshal(op) // fails for a fraction that is not a number, which was refused
	if parked, ok := f.Detail.(preempt.Goroutines); ok {
		for _, g := range parked {
			e.Out += g.String() + "\n"
		}
	}
	if f.Err == nil && !op.Lasts() && !op.IsRepair() {
		e.Hits = &f.Hits
	}
	if k := fault.Lookup(op.Kind); k != nil && k.Layer == fault.Network {
		e.Pairs = [][2]string{}
		for t := range f.Active.Links(fault.Held) {
			e.Pairs = append(e.Pairs, [2]string{l.endName(t.From), l.endName(t.To)})
		}
		slices.SortFunc(e.Pairs, func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
		e.Cuts = events.Cuts(e.Pairs)
	}
	l.recordError(e.Node, f.Err)
	l.recordDone(e, f.Began, f.Err)
}

// endName returns the name of one end of a link.
func (l *Lease) endName(end int) string {
	if end == fault.Client {
		return fault.ClientName
	}
	return l.name(end)
}

// Lost is what the last power failure of the node has undone.
func (n *Node) Lost() volume.Lost {
	switch last := n.lease.faults.LastDetail(n.Name(), fault.PowerOff, fault.PowerOffAt).(type) {
	case volume.Lost:
		return last
	case volume.Crash:
		return last.Lost
	}
	return volume.Lost{}
}
